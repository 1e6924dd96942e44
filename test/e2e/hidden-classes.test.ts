/**
 * This file looks into V8, where earlier tests would leave traces. It is in this folder because each file
 * here gets its own process.
 */
import { setFlagsFromString } from 'node:v8';
import { expect, test } from 'vitest';
import { shapeInstance } from '../../proto/schema/consul-shapes.ts';
import { allRows } from '../../server/state/fsm/problems/state.ts';
import { ProblemsHarness } from '../server/state/fsm/problems/harness.ts';

setFlagsFromString('--allow-natives-syntax');
const haveSameClass = new Function('a', 'b', 'return %HaveSameMap(a, b)') as (
  a: object,
  b: object,
) => boolean;

function countClasses(rows: readonly object[]): number {
  return rows.filter((row, at) => rows.findIndex((other) => haveSameClass(row, other)) === at).length;
}

// With a class for each row, counting 5,000 nodes took 7 ms.
test('stored rows do not each have their own hidden class, which makes reading them slow', () => {
  const cluster = new ProblemsHarness();
  for (let at = 0; at < 100; at++) {
    cluster.register(`agent-${at}`, 'web', 'critical');
    const node = { id: '', address: '10.0.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
    cluster.apply({
      kind: 'catalog.register',
      node: { name: `external-${at}`, skipUpdate: false, ...node },
      service: null,
      checks: [],
    });
  }
  const { state } = cluster.fsm;
  const nodes = state.catalog.nodes();
  const services = nodes.flatMap(({ name }) => state.catalog.servicesOf(name));
  const checks = nodes.flatMap(({ name }) => state.catalog.checksOf(name));
  const tables = { nodes, services, checks, problems: allRows(state), shapes: services.map(shapeInstance) };
  for (const [name, rows] of Object.entries(tables)) {
    expect(rows.length, name).toBeGreaterThanOrEqual(100);
    expect(countClasses(rows), name).toBeLessThan(20);
  }
});
