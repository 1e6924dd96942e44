import { expect, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { StoredEvent } from '../../../proto/rpc/event-page.ts';
import { IndexColumns } from '../../../server/events/index-columns.ts';
import { selectStored } from '../../../server/events/unparsed-events.ts';
import { randomEvent, randomFilter, viewOf } from '../../proto/filter/random-events.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

const random = new SeededRandom('unparsed');
const events = Array.from({ length: 200 }, (_, at) => randomEvent(random, at + 1));
const index = new IndexColumns(1);
// The newest events are not indexed yet.
for (const event of events.slice(0, 190)) index.add(event);
const fromDisk = () =>
  events.map((event) => new StoredEvent(event.Offset, Buffer.from(JSON.stringify(event))));

test('an event from the disk is selected and shown like the same event in memory, under any filter', () => {
  for (let count = 0; count < 100; count++) {
    const filter = randomFilter(random);
    const view = viewOf(filter);
    expect(
      fromDisk().map((stored) => selectStored(stored, view, index)?.text ?? 'null'),
      JSON.stringify(filter),
    ).toEqual(events.map((event) => JSON.stringify(view(event))));
  }
});

test('a filter by kind and name parses no indexed event of a check', () => {
  const view = viewOf({ ...everyEvent, kinds: ['check.changed', 'check.added'], nodes: ['web-1'] });
  const stored = fromDisk().filter(
    ({ offset }) => offset <= 190 && events[offset - 1]!.Kind.startsWith('check.'),
  );
  expect(stored.filter((each) => selectStored(each, view, index)).length).toBeGreaterThan(3);
  expect(stored.filter(({ isParsed }) => isParsed).length).toBe(0);
});
