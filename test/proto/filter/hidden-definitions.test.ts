import { expect, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { eventView } from '../../../proto/filter/event-view.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';

const event = { Output: 'Ada changed fleet check api', Evidence: { By: 'Ada', Changes: [{ Name: 'api' }] } };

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
