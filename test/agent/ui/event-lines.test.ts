import { expect, test } from 'vitest';
import { type FoundEvent, linesOf } from '../../../agent/ui/text/event-lines.ts';

/**
 * Makes events from texts such as `web check.changed pending passing`, oldest first, and returns them newest
 * first.
 */
function eventsOf(texts: readonly string[], pauseMs = 1_000): FoundEvent[] {
  return texts
    .map((text, at) => {
      const [Node, Kind, From = '', To = ''] = text.split(' ');
      const Time = new Date(at * pauseMs).toISOString();
      return {
        Event: { Offset: at + 1, Time, ObservedAt: '', Node, Kind, From, To, Cause: 'operator' },
        CheckName: '',
      } as FoundEvent;
    })
    .toReversed();
}

const offsetsOf = (...args: Parameters<typeof linesOf>) =>
  linesOf(...args).lines.map(({ events }) => events.map(({ Event }) => Event.Offset));

const restart = [
  'web node.left',
  'web node.joined',
  'web check.added',
  'db check.changed passing critical',
  'web service.registered',
  'web check.changed pending critical',
  'web check.changed pending passing',
];

test('a restart is one line, and failures during it keep their own lines', () => {
  expect(offsetsOf(eventsOf(restart))).toEqual([[6], [4], [7, 5, 3, 2, 1]]);
});

test('the checks and services that go with a host are part of its line', () => {
  const texts = ['web check.removed passing', 'web service.deregistered', 'web node.left', 'web node.joined'];
  const events = eventsOf(texts, 0).map((found) =>
    found.Event.Kind.startsWith('node.')
      ? found
      : { ...found, Event: { ...found.Event, Cause: 'cascade' as const } },
  );
  expect(offsetsOf(events)).toEqual([[4, 3, 2, 1]]);
  expect(linesOf(events.slice(1)).lines.map(({ main }) => main.Event.Kind)).toEqual(['node.left']);
});

test.each(['critical', 'warning'])('a check that is added as %s has its own line', (status) => {
  const texts = ['prod node.joined', `prod check.added  ${status}`, 'prod check.added  passing'];
  expect(offsetsOf(eventsOf(texts))).toEqual([[2], [3, 1]]);
});

test('the failure of a host is not combined with its recovery', () => {
  expect(offsetsOf(eventsOf(['web node.failed', 'web node.recovered', 'web check.added']))).toEqual([
    [3, 2],
    [1],
  ]);
});

test('a return after an hour is not a restart', () => {
  expect(offsetsOf(eventsOf(['web node.left', 'web node.joined'], 3_600_000))).toEqual([[2], [1]]);
});

test('a page has exactly the newest events, so that the next page repeats none', () => {
  expect(offsetsOf(eventsOf(restart), 2)).toEqual([[7, 5], [6]]);
  expect(linesOf(eventsOf(restart), 2).used).toBe(3);
});

test('an edit is one line with what it has caused, but not with a failure', () => {
  const texts = [' definitions.applied', 'old node.reaped', 'blog node.joined', 'blog check.added  pending'];
  const results = ['blog check.changed pending passing', 'blog check.changed passing critical'];
  const events = eventsOf([...texts, ...results], 0);
  expect(offsetsOf(events)).toEqual([[6], [5, 4, 3, 2, 1]]);
  expect(linesOf(events).lines[1]!.main.Event.Kind).toBe('definitions.applied');
  expect(offsetsOf(eventsOf(texts))).toEqual([[4, 3], [2], [1]]);
});
