import { expect, test } from 'vitest';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { type EventDraft, healthEventFields } from '../../../proto/schema/event-fields.ts';

// The compiler notices neither a missing optional field nor a wrong order.
test('a draft keeps every field, in the order of the table', () => {
  const names = Object.keys(healthEventFields).filter((name) => !['Schema', 'Offset', 'Time'].includes(name));
  const given = Object.fromEntries(names.toReversed().map((name) => [name, name])) as unknown as EventDraft;
  expect(Object.entries(draftEvent(given))).toEqual(names.map((name) => [name, name]));
});
