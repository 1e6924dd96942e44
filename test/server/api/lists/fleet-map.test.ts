import { expect, test } from 'vitest';
import type { ListedProblem } from '../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { fleetMap } from '../../../../server/api/lists/fleet-map.ts';
import type { Host } from '../../../../server/api/lists/hosts.ts';

function host(name: string, node: Partial<Host['node']> = {}, checkStatus = 'passing'): Host {
  const checks = [{ id: 'disk', serviceId: '', status: checkStatus }] as unknown as Host['checks'];
  return {
    node: { name, address: '', meta: {}, state: 'alive', ...node },
    services: [],
    checks,
    absence: null,
    facts: {
      row: undefined,
      notPassing: new Map(),
      stop: node.state === 'left' ? { status: 'shutdown', sinceWallMs: 0 } : undefined,
    },
    isBehindMaintenance: false,
  };
}

const problem = (node: string, status: string, isStarting = false) =>
  ({ node, status, isExpected: isStarting }) as ListedProblem;

test('tiles follow the problems; targets are only counted; groups with problems are first', () => {
  const [a, b] = [{ meta: { rack: 'a' } }, { meta: { rack: 'b' } }];
  const absence = {
    status: 'shutdown',
    sinceWallMs: 0,
    dueWallMs: 1,
    services: [],
    isUnconfirmed: false,
  } as const;
  const nodes = [
    host('new', a, 'critical'),
    { ...host('off', { ...a, state: 'left' }), absence },
    host('fine', b),
    host('full', b, 'critical'),
    host('bare'),
    host('router', { appliedAs: 'targets' }),
  ];
  const problems = [problem('new', 'critical', true), problem('full', 'critical')];
  const map = runAtOnce(fleetMap(nodes, problems, ''));
  expect(map).toMatchObject({ Total: 5, Targets: 1, Key: 'rack' });
  expect(
    map.Groups.map(({ Value, Statuses }) => [
      Value,
      ...Statuses.map((each) => `${each.Hosts} ${each.Status}`),
    ]),
  ).toEqual([
    ['b', 'full critical', 'fine passing'],
    ['a', 'new expected', 'off shutdown'],
    ['', 'bare passing'],
  ]);
});

test('without a known key, the hosts are grouped by the key that splits them most evenly', () => {
  const nodes = Array.from({ length: 100 }, (_, n) =>
    host(`host-${n}`, { meta: { os: 'debian', rack: `${n % 10}`, serial: `${n}`, 'consul-version': '1' } }),
  );
  const mapBy = (key: string) => runAtOnce(fleetMap(nodes, [], key));
  expect(['', 'unknown', 'os'].map((key) => mapBy(key).Key)).toEqual(['rack', 'rack', 'os']);
  expect(mapBy('').Keys).toEqual(['os', 'rack', 'serial']);
});
