/**
 * Every route of rollcall reads its flags and numbers by the same rules. Consul's routes read them as Consul
 * does.
 */
import { expect, test } from 'vitest';
import { listRpc, type ProblemQuery } from '../../../../proto/schema/rpc/lists.ts';
import { forwarded } from '../../../server/api/rpc/forwarded.ts';
import { startApi } from './harness.ts';

const flags = [
  'GET /v1/events?pretty',
  'GET /v1/events?confirms',
  'GET /v1/events/snapshot?stale',
  'GET /v1/events/snapshot?consistent',
  'GET /v1/lists/checks?recorded',
  'GET /v1/lists/nodes?choices',
  'GET /v1/report?daily',
  'GET /v1/report?incidents',
  'PUT /v1/agent/query-members/x?ack',
  'PUT /v1/agent/user-event/x?coalesce',
  'PUT /v1/health/maintenance/x?enable',
];
const numbers = [
  'GET /v1/events?after',
  'GET /v1/events?last',
  'GET /v1/events?limit',
  'GET /v1/events/search?after',
  'GET /v1/events/search?before',
  'GET /v1/lists/checks?offset',
  'GET /v1/lists/checks?output',
  'GET /v1/report?limit',
  'PUT /v1/agent/query-members/x?relay-factor',
];
const durations = [
  'GET /v1/events?wait',
  'GET /v1/events/snapshot?max_stale',
  'PUT /v1/agent/query-members/x?timeout',
];

test.each([
  ['flag', flags, [['no'], ['2'], ['1', '0'], ['', '0']]],
  ['number', numbers, [['x'], ['-1'], ['1.5'], ['1e3'], ['0x1'], ['9'.repeat(17)], ['0', '1'], ['', 'x']]],
  ['duration', durations, [['x'], ['5'], ['-1s'], ['1ms', '2ms']]],
])('a %s with an unclear value or with two values gives status 400', async (_, routes, unclear) => {
  const api = await startApi();
  const accepted: string[] = [];
  for (const route of routes) {
    const [method, path, name] = route.split(/[ ?]/) as [string, string, string];
    for (const values of unclear) {
      const url = `${path}?${values.map((value) => `${name}=${value}`).join('&')}`;
      const { status, text } = await api.request(url, { method });
      if (status !== 400 || !text.includes(name)) accepted.push(url);
    }
  }
  expect(accepted).toEqual([]);
});

test('`expected` without a value is true, and only a missing `expected` selects all problems', () => {
  const read = (query: string) =>
    (listRpc['GET /v1/lists/problems'].parse!(forwarded(query)) as ProblemQuery).expected;
  expect(['expected', 'expected=1', 'expected=false', ''].map(read)).toEqual([true, true, false, null]);
  expect(() => read('expected&expected=0')).toThrow('different values');
});

test("`stale=false` and `pretty=0` are false, except in Consul's routes", async () => {
  const api = await startApi();
  api.server.join('web', '10.0.0.1');
  const read = async (path: string) => {
    const { text } = await api.request(`${path}?stale=false&pretty=0`);
    return { mode: api.server.queries.at(-1)!.mode, isPretty: text.includes('\n ') };
  };
  expect(await read('/v1/events/snapshot')).toEqual({ mode: 'default', isPretty: false });
  expect(await read('/v1/catalog/nodes')).toEqual({ mode: 'stale', isPretty: true });
});
