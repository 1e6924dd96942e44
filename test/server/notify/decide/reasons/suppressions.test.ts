import { expect, test } from 'vitest';
import type { OwnCheck } from '../../../../../proto/schema/catalog.ts';
import { type Dependency, withLabels } from '../../../../../proto/schema/check-labels.ts';
import { explain } from '../../../../../server/notify/decide/explain.ts';
import { checkOf, FsmHarness, identityOf, put, serviceOf } from '../../../fsm-harness.ts';

const any = { node: '', service: '', check: '', tag: '', labels: {} };

class Fleet extends FsmHarness {
  readonly #revisions = new Map<string, number>();

  /** `dependsOn`: `{ node }`, `{ service }`, `{ check }` or two of them. */
  check(node: string, id: string, status: OwnCheck['status'], dependsOn: Partial<Dependency>[] = []): void {
    const targets = dependsOn.map((target) => ({ node: '', service: '', check: '', ...target }));
    const definition = withLabels({ dependsOn: targets });
    this.journal(node, [put(this.#next(node), checkOf(id, { status, definition, serviceId: this.#of(id) }))]);
  }

  service(node: string, name: string): void {
    const service = serviceOf(name);
    this.journal(node, [{ kind: 'service.put', revision: this.#next(node), observedAtWallMs: 0, service }]);
  }

  why(node: string, check = ''): string | null {
    return explain(this.fsm.state, null, { node, check }, this.wallMs).Suppressed || null;
  }

  /** `db:tcp` belongs to the service `db`. */
  #of(id: string): string {
    return id.includes(':') ? id.split(':')[0]! : '';
  }

  #next(node: string): number {
    const revision = (this.#revisions.get(node) ?? 0) + 1;
    this.#revisions.set(node, revision);
    return revision;
  }
}

test('a silence applies to the failures that match, and to the node itself', () => {
  const fleet = new Fleet();
  for (const node of ['db-1', 'web-1']) fleet.check(node, 'disk', 'passing');
  const silence = { id: 'a', by: 'ann', reason: 'new disks', startWallMs: null, durationMs: 60_000 };
  fleet.commit({
    kind: 'silence.put',
    silence: { ...silence, recurring: null, match: { ...any, node: 'db-*' } },
  });
  expect(fleet.why('db-1', 'disk')).toBe('silence: new disks (ann)');
  expect(fleet.why('db-1')).toBe('silence: new disks (ann)');
  expect(fleet.why('web-1', 'disk')).toBeNull();
  fleet.wallMs += 60_000;
  expect(fleet.why('db-1', 'disk')).toBeNull();
});

test('maintenance mode of a node or service suppresses their failures', () => {
  const fleet = new Fleet();
  const maintenance = { status: 'critical', type: 'maintenance', notes: 'new kernel' } as const;
  fleet.service('web-1', 'web');
  for (const id of ['web:http', 'disk']) fleet.check('web-1', id, 'passing');
  fleet.journal('web-1', [put(4, checkOf('_service_maintenance:web', { ...maintenance, serviceId: 'web' }))]);
  expect([fleet.why('web-1', 'web:http'), fleet.why('web-1', 'disk')]).toEqual([
    'maintenance: new kernel',
    null,
  ]);
  fleet.journal('web-1', [put(5, checkOf('_node_maintenance', maintenance))]);
  expect(fleet.why('web-1', 'disk')).toBe('maintenance: new kernel');
});

test('failures are marked in the event log while they are suppressed, but their ends are not', () => {
  const fleet = new Fleet();
  const silence = { id: 'a', by: 'ann', reason: 'new disks', startWallMs: null, durationMs: 60_000 };
  fleet.commit({
    kind: 'silence.put',
    silence: { ...silence, recurring: null, match: { ...any, node: 'db-*' } },
  });
  fleet.alive('db-1');
  fleet.check('db-1', 'disk', 'critical');
  fleet.check('db-1', 'disk', 'passing');
  fleet.check('web-1', 'disk', 'critical');
  fleet.failed('db-1');
  const marks = fleet.events
    .filter(({ Kind }) => /^check|failed/.test(Kind))
    .map(({ Node, To, Suppressed }) => [Node, To, Suppressed]);
  expect(marks).toEqual([
    ['db-1', 'critical', 'silence: new disks (ann)'],
    ['db-1', 'passing', undefined],
    ['web-1', 'critical', undefined],
    ['db-1', 'failed', 'silence: new disks (ann)'],
  ]);
});

test('failures during maintenance are marked, also in the command that starts it', () => {
  const fleet = new Fleet();
  const maintenance = checkOf('_node_maintenance', { status: 'critical', type: 'maintenance', notes: 'x' });
  fleet.journal('web-1', [put(1, maintenance), put(2, checkOf('disk', { status: 'critical' }))]);
  fleet.journal('web-1', [put(3, checkOf('http', { status: 'critical' }))]);
  const marks = fleet.events.filter(({ Kind }) => Kind === 'check.added').map(({ Suppressed }) => Suppressed);
  expect(marks).toEqual(['maintenance: x', 'maintenance: x']);
});

test('a suppression names the dependency at the root', () => {
  const fleet = new Fleet();
  fleet.alive('router-1');
  fleet.check('db-1', 'postgres', 'critical', [{ node: 'router-1' }]);
  fleet.check('web-1', 'http', 'critical', [{ node: 'db-1', check: 'postgres' }]);
  expect(fleet.why('web-1', 'http')).toBe('parent: check postgres on db-1 is critical');
  expect(fleet.why('db-1', 'postgres')).toBeNull();
  fleet.failed('router-1');
  expect(fleet.why('web-1', 'http')).toBe('parent: router-1 is down');
  expect(fleet.why('db-1', 'postgres')).toBe('parent: router-1 is down');
});

test('a failure beyond a healthy dependency is not the cause', () => {
  const fleet = new Fleet();
  fleet.alive('router-1');
  fleet.failed('router-1');
  fleet.check('db-1', 'postgres', 'passing', [{ node: 'router-1' }]);
  fleet.check('web-1', 'http', 'critical', [{ node: 'db-1', check: 'postgres' }]);
  expect(fleet.why('web-1', 'http')).toBeNull();
});

test('a service is down when all its instances are', () => {
  const fleet = new Fleet();
  for (const node of ['db-1', 'db-2']) fleet.service(node, 'db');
  fleet.check('db-1', 'db:tcp', 'critical');
  fleet.check('db-2', 'db:tcp', 'passing');
  fleet.check('web-1', 'http', 'critical', [{ service: 'db' }]);
  fleet.check('web-2', 'http', 'critical', [{ service: 'db', node: 'db-1' }]);
  expect([fleet.why('web-1', 'http'), fleet.why('web-2', 'http')]).toEqual([
    null,
    'parent: check db:tcp on db-1 is critical',
  ]);
  fleet.failed('db-2');
  expect(fleet.why('web-1', 'http')).toMatch(/^parent/);
});

test('failures that only depend on each other are all notified', () => {
  const fleet = new Fleet();
  fleet.check('a', 'x', 'critical', [{ node: 'b', check: 'y' }]);
  fleet.check('b', 'y', 'critical', [{ node: 'a', check: 'x' }]);
  fleet.check('c', 'z', 'critical', [{ node: 'a', check: 'x' }, { check: 'z' }]);
  expect([fleet.why('a', 'x'), fleet.why('b', 'y'), fleet.why('c', 'z')]).toEqual([null, null, null]);
});

test('an unknown dependency suppresses nothing', () => {
  const fleet = new Fleet();
  const unknown = [{ node: 'x' }, { service: 'x' }, { check: 'x' }, { node: 'x', check: 'x' }];
  fleet.check('web-1', 'http', 'critical', unknown);
  expect(fleet.why('web-1', 'http')).toBeNull();
});

test('the metadata depends_on of a node applies to the node and its checks', () => {
  const fleet = new Fleet();
  for (const node of ['router-1', 'router-2']) fleet.alive(node);
  const identity = { ...identityOf('web-1'), meta: { depends_on: 'router-1, router-2' } };
  fleet.commit({ kind: 'node.alive', identity, incarnation: 1 });
  fleet.commit({ kind: 'journal', identity, journalId: 'web-1', records: [put(1, checkOf('http'))] });
  expect(fleet.why('web-1')).toBeNull();
  fleet.failed('router-2');
  const expected = 'parent: router-2 is down';
  expect([fleet.why('web-1'), fleet.why('web-1', 'http')]).toEqual([expected, expected]);
});

test.each([
  [{}, 'parent: check ping on switch-1 is critical'],
  [{ AffectsDiscovery: false }, null],
])(
  'a failed check of an external node stands for the node only if it affects discovery: %j',
  (definition, why) => {
    const fleet = new Fleet();
    const row = { name: 'switch-1', id: '', address: '10.0.0.2', datacenter: 'dc1', taggedAddresses: null };
    const check = { ...checkOf('ping', { status: 'critical', definition }), node: 'switch-1' };
    fleet.commit({
      kind: 'catalog.register',
      node: { ...row, meta: null, skipUpdate: false },
      service: null,
      checks: [{ ...check, serviceName: '', serviceTags: [] }],
    });
    fleet.check('web-1', 'http', 'critical', [{ node: 'switch-1' }]);
    expect(fleet.why('web-1', 'http')).toBe(why);
    expect(fleet.why('switch-1', 'ping')).toBeNull();
  },
);

test('a long chain of dependencies ends without an answer', () => {
  const fleet = new Fleet();
  for (let i = 0; i < 600; i++) fleet.check('a', `c${i}`, 'critical', [{ check: `c${i + 1}` }]);
  fleet.check('a', 'c600', 'critical');
  expect(fleet.why('a', 'c0')).toBeNull();
  expect(fleet.why('a', 'c500')).toMatch(/check c600 on a is critical$/);
});
