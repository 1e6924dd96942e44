import { expect, test } from 'vitest';
import { aliasResult } from '../../../../checks/types/alias.ts';
import { builtInChecks, builtInRow } from '../../../../proto/schema/built-in-checks.ts';
import { shapeCheck } from '../../../../proto/schema/consul-shapes.ts';
import { hostsToWarn, warningText } from '../../../../server/leader/liveness/reachability-rules.ts';

test('a host that reports all others as unreachable gets the only warning', () => {
  const pairs = ['a', 'b', 'c'].map((other) => ['x', other] as const);
  expect([...hostsToWarn(pairs, () => 0)]).toEqual([['x', ['a', 'b', 'c']]]);
});

test('a zone with hosts on both sides is not named', () => {
  const host = (name: string, zone: string) => ({ name, meta: { zone } });
  expect(warningText('db', [host('w1', 'a'), host('w2', 'b')], [host('s1', 'a')])).toBe(
    'zone b (w2), w1 cannot reach db, but s1 can. Its agent is running.',
  );
});

test("the warning is passing for Consul's clients and for aliases", () => {
  const check = builtInRow(builtInChecks.reachability, 'warning', '');
  const row = {
    ...check,
    node: 'db',
    lastChange: '',
    serviceName: '',
    serviceTags: [],
    createIndex: 1,
    modifyIndex: 1,
  };
  expect(shapeCheck(row, 'critical')).toMatchObject({ Status: 'passing', RollcallStatus: 'warning' });
  expect(aliasResult([row]).status).toBe('passing');
});
