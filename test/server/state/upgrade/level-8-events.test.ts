import { expect, test } from 'vitest';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import { eventView } from '../../../../proto/filter/event-view.ts';
import { draftEvent } from '../../../../proto/schema/event-draft.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { bodyAtLevel } from '../../../../server/state/upgrade/commands.ts';

const event = { Output: 'Ada changed fleet check api', Evidence: { By: 'Ada', Changes: [{ Name: 'api' }] } };

test.each(['definitions.store', 'fleet.edit'])(
  '%s has no values for a server that would show them to all',
  (kind) => {
    const body = { kind, event };
    expect(JSON.stringify(bodyAtLevel(commandLevels.previous, body))).toMatch(/"Evidence":\{"By":"Ada"\}/);
    expect(bodyAtLevel(commandLevels.supported, body)).toEqual(body);
  },
);

test('the read-only port, which hides the definitions, hides their values in events too', () => {
  const applied = {
    Schema: 1,
    Offset: 1,
    Time: '',
    ...draftEvent({ Kind: 'definitions.applied', ...event }),
  } as const;
  expect(eventView({ ...everyEvent, hidesDefinitions: true }, () => true)(applied)?.Evidence).toEqual({
    By: 'Ada',
  });
});
