import { expect, test } from 'vitest';
import type { QueryRequest, QueryResult } from '../../../../../agent/gossip/core/membership.ts';
import { LamportClock } from '../../../../../agent/gossip/core/serf/lamport.ts';
import { QuerySender } from '../../../../../agent/gossip/core/serf/query-sender.ts';
import { decodeFilter } from '../../../../../proto/gossip/serf/query-filter.ts';
import { setup } from '../harness.ts';

const request: QueryRequest = {
  name: 'load',
  payload: Buffer.from('?'),
  nodes: [],
  tags: {},
  ack: true,
  relayFactor: 0,
  timeoutMs: 0,
};

function make() {
  const sim = setup();
  const { addMember, core } = sim;
  for (const name of ['a', 'b', 'c']) addMember(name);
  const queries = new QuerySender({ ...core, clock: new LamportClock(), serfMembers: core.serfMembers });
  const results: QueryResult[] = [];
  const onDone = (result: QueryResult) => results.push(result);
  return { ...sim, queries, results, onDone };
}

const response = {
  type: 'serf.queryResponse' as const,
  ltime: 1,
  from: 'a',
  flags: 0,
  payload: Buffer.from('0.5'),
};

test('one ack and one response per member are collected until the timeout', () => {
  const { clock, onDone, core, queries, results } = make();
  const { query } = queries.start(request, { onDone });
  expect(query).toMatchObject({
    ltime: 1,
    flags: 1,
    name: 'load',
    sourceNode: 'me',
    port: 8301,
    timeoutNs: 3.2e9,
  });
  const { id } = query;
  queries.receiveResponse({ ...response, id, flags: 1, payload: null });
  queries.receiveResponse({ ...response, id });
  queries.receiveResponse({ ...response, id, payload: Buffer.from('repeated') });
  queries.receiveResponse({ ...response, id: id + 1, from: 'b' });
  queries.receiveResponse({ ...response, id, ltime: 2, from: 'b' });
  clock.runFor(3_199);
  expect(results).toEqual([]);
  clock.runFor(2);
  expect(results).toMatchObject([{ acks: ['a'], answers: [{ from: 'a', payload: Buffer.from('0.5') }] }]);
  queries.receiveResponse({ ...response, id, from: 'c' });
  expect(core.counters.get('query_responses_late')).toBe(3);
});

test('a query can end early', () => {
  const { clock, onDone, queries, results } = make();
  const { query } = queries.start(request, { onDone, onResponse: (from) => from === 'b' });
  queries.receiveResponse({ ...response, id: query.id });
  expect(results).toEqual([]);
  queries.receiveResponse({ ...response, id: query.id, from: 'b' });
  expect(results).toHaveLength(1);
  clock.runFor(10_000);
  expect(results).toHaveLength(1);
});

test('nodes and tags are sent as filters', () => {
  const { onDone, queries } = make();
  const { query } = queries.start(
    { ...request, nodes: ['a'], tags: { role: '^web' }, timeoutMs: 100 },
    { onDone },
  );
  expect(query.timeoutNs).toBe(100_000_000);
  expect(query.filters.map(decodeFilter)).toEqual([
    { kind: 'tag', tag: 'role', expression: '^web' },
    { kind: 'nodes', nodes: ['a'] },
  ]);
});

test('responses with forged names are limited', () => {
  const { onDone, queries, results } = make();
  const { query } = queries.start(request, { onDone });
  for (let i = 0; i < 1_000; i++) queries.receiveResponse({ ...response, id: query.id, from: `nobody ${i}` });
  queries.stop();
  expect(results[0]?.answers.length).toBeLessThan(20);
});

test('a query is rejected when it is too large or too many are running', () => {
  const { onDone, queries } = make();
  expect(() => queries.start({ ...request, payload: new Uint8Array(2_000) }, { onDone })).toThrow(
    'may have 1024 bytes',
  );
  for (let i = 0; i < 256; i++) queries.start(request, { onDone });
  expect(() => queries.start(request, { onDone })).toThrow('too many gossip queries');
});
