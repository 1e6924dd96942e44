import { expect, test } from 'vitest';
import { compileEventFilter, everyEvent } from '../../../proto/filter/event-filter.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import type { EventDraft, HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';

function event(fields: Partial<EventDraft> & Pick<EventDraft, 'Kind'>): HealthEvent {
  return { Schema: 1, Offset: 7, Time: '2026-11-22T03:12:00.000Z', ...draftEvent(fields) };
}

const failed = event({ Kind: 'node.failed', Node: 'web-1', From: 'alive', To: 'failed' });
const critical = event({
  Kind: 'check.changed',
  Node: 'web-1',
  Service: 'shop-1',
  ServiceName: 'shop',
  Check: 'http',
  From: 'passing',
  To: 'critical',
});
const disk = event({ Kind: 'check.changed', Node: 'web-2', Check: 'disk', From: 'critical', To: 'passing' });

const serviceOf = (_node: string, id: string) => (id === 'shop-1' ? { tags: ['v1', 'Prod'] } : undefined);

function select(filter: Partial<EventFilter>): HealthEvent[] {
  return [failed, critical, disk].filter(compileEventFilter({ ...everyEvent, ...filter }, serviceOf));
}

test('no condition selects all events, and several conditions must all match', () => {
  expect(select({})).toEqual([failed, critical, disk]);
  expect(select({ nodes: ['web-1'] })).toEqual([failed, critical]);
  expect(select({ nodes: ['web-1'], kinds: ['check.changed'] })).toEqual([critical]);
  expect(select({ statuses: ['critical', 'failed'] })).toEqual([failed, critical]);
  expect(select({ checks: ['disk'] })).toEqual([disk]);
});

test('kinds may end with .*, and an unknown kind is an error', () => {
  expect(select({ kinds: ['node.*'] })).toEqual([failed]);
  expect(() => select({ kinds: ['node.exploded'] })).toThrow(
    /"node.exploded" is not an event kind; valid kinds are .*node.joined/,
  );
});

test('services match by id or name, and tags ignore case', () => {
  expect(select({ services: ['shop-1'] })).toEqual([critical]);
  expect(select({ services: ['shop'] })).toEqual([critical]);
  expect(select({ tags: ['PROD', 'v1'] })).toEqual([critical]);
  expect(select({ tags: ['v2'] })).toEqual([]);
});

test('labels match the current labels of the check', () => {
  const labelsOf = (_node: string, check: string): Record<string, string> =>
    check === 'disk' ? { team: 'shop', note: 'a=b' } : {};
  const selected = (labels: readonly string[]) =>
    [failed, critical, disk].filter(compileEventFilter({ ...everyEvent, labels }, serviceOf, labelsOf));
  expect(selected(['team=shop'])).toEqual([disk]);
  expect(selected(['team=shop', 'note=a=b'])).toEqual([disk]);
  expect(selected(['team=search'])).toEqual([]);
  expect(() => selected(['team'])).toThrow('Invalid label "team": it must be NAME=VALUE');
});

test('an expression can use any field', () => {
  expect(select({ expression: 'Node matches "-2$" and From == critical' })).toEqual([disk]);
  expect(() => select({ expression: 'Evidence == x' })).toThrow(/Selector "Evidence" is not valid/);
});
