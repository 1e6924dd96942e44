/** The service `shop` runs on `web`. The host `app` is stolen. */
import { expect, test } from 'vitest';
import type { CommandBody } from '../../../../../server/state/fsm/command.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from '../../../api/enrollment/fixtures.ts';
import { checkOf, identityOf, serviceOf } from '../../../fsm-harness.ts';
import { setCheck } from '../../../notify/commands.ts';
import { ProblemsHarness } from '../problems/harness.ts';

class Cluster extends ProblemsHarness {
  constructor(secret: 'limited' | 'any') {
    super();
    const joinTokens = [joinTokenOf('any'), joinTokenOf('limited', { services: ['blog-*', '!blog-db'] })];
    this.apply({
      kind: 'enrollment.init',
      host: hostOf('s1', 'server'),
      caFingerprint: 'ca',
      joinTokens,
      ...tokenFields(),
    });
    this.enroll(secret);
    this.alive('app');
    this.register('web', 'a', 'passing');
  }

  enroll(secret: string): void {
    this.apply({ kind: 'enrollment.enroll', ...applicant('app', secret), ...tokenFields() });
  }

  allow(...services: string[]): void {
    this.apply({ kind: 'enrollment.services', node: 'app', services });
  }

  revoke(): void {
    this.apply({ kind: 'node.retire', node: 'app', isLeaving: false, evenIfAlive: true });
  }

  sync(...names: string[]): void {
    const services = names.map((name) => serviceOf(name));
    const checks = names.map((name) => checkOf(name, { serviceId: name }));
    this.apply({
      kind: 'sync',
      identity: identityOf('app'),
      journalId: 'j',
      revision: 100,
      services,
      checks,
    });
  }

  get services(): string[] {
    return this.fsm.state.catalog.servicesOf('app').map(({ name }) => name);
  }

  get warning(): string | undefined {
    return this.fsm.state.catalog.check('app', '_agent_service_refused')?.output;
  }

  get down(): string[] {
    return this.open('service').map(({ serviceName }) => serviceName);
  }
}

const status = {
  kind: 'check.status',
  check: 'c',
  service: { id: 'shop', name: 'shop' },
  status: 'critical',
  output: '',
  cause: 'check',
} as const;

test.each<[string, (run: Cluster) => void]>([
  ['its journal', (run) => run.register('app', 'b', 'passing')],
  ['a full sync', (run) => run.sync('shop', 'SHOP')],
  ['the catalog API', (run) => run.apply({ ...setCheck('app', 'passing'), service: serviceOf('shop') })],
  ['the status of a check', (run) => run.send('app', status)],
  ['a check without an instance', (run) => run.addCheck('app', 'c', { serviceId: 'shop' })],
  [
    'a status after its shutdown',
    (run) => {
      run.shutDown('app');
      run.send('app', status);
    },
  ],
  [
    'a new name for an instance',
    (run) => {
      run.register('app', 'b', 'passing', { name: 'blog-1' });
      run.register('app', 'b', 'passing');
    },
  ],
])('a limited host cannot speak for another service through %s', (_, lie) => {
  const run = new Cluster('limited');
  run.set('web', 'a', 'critical');
  run.loadOwnSnapshot();
  lie(run);
  run.wait(5);
  expect(run.down).toEqual(['shop']);
  expect(run.services).toEqual([]);
  expect(
    run.log.filter((each) => each.Node === 'app' && [each.Service, each.ServiceName].includes('shop')),
  ).toEqual([]);
});

test('a host that may register a service can end its problem, and open one with min_passing', () => {
  const run = new Cluster('any');
  run.set('web', 'a', 'critical');
  run.register('app', 'b', 'passing');
  expect(run.down).toEqual([]);
  run.set('web', 'a', 'passing');
  run.register('app', 'b', 'passing', { minPassing: 9 });
  expect(run.down).toEqual(['shop']);
});

test('a refused service causes a warning, blocks nothing else, and is registered once it is allowed', () => {
  const run = new Cluster('limited');
  run.send(
    'app',
    { kind: 'service.put', service: serviceOf('blog-db') },
    { kind: 'check.put', check: checkOf('disk', { status: 'critical' }) },
  );
  expect(run.warning).toContain('app may not register these services: blog-db.');
  run.set('app', 'disk', 'warning');
  expect(run.open('check')).toMatchObject([
    { check: 'disk', status: 'warning' },
    { check: '_agent_service_refused' },
  ]);
  run.sync('blog-1', 'blog-db');
  expect(run.services).toEqual(['blog-1']);
  expect(run.log.filter(({ Check }) => Check === '_agent_service_refused')).toHaveLength(1);
  run.allow('*');
  run.sync('blog-1', 'blog-db');
  expect(run.services).toEqual(['blog-1', 'blog-db']);
  expect(run.warning).toBeUndefined();
});

test('a host does not lose its limit by enrolling again', () => {
  const run = new Cluster('limited');
  run.allow('!*');
  for (const secret of ['limited', 'any']) run.enroll(secret);
  run.sync('blog-1', 'shop');
  expect(run.services).toEqual([]);
});

const remedies: Array<[string, (run: Cluster) => void]> = [
  ['its revocation', (run) => run.revoke()],
  ['a new limit', (run) => run.allow('blog')],
];

test.each(remedies)('after %s, the instance of a host no longer hides a failure', (_, remedy) => {
  const run = new Cluster('any');
  run.register('app', 'b', 'passing');
  run.set('web', 'a', 'critical');
  remedy(run);
  expect(run.down).toEqual(['shop']);
});

test.each(remedies)('after %s, no instance of a host counts as failed', (_, remedy) => {
  for (const fate of ['kept', 'deregistered', 'missing']) {
    const run = new Cluster('any');
    run.register('web', 'a', 'passing', { minPassing: '100%' });
    for (const name of ['shop', 'invented']) run.register('app', name, 'critical', { name });
    run.wait(70);
    if (fate === 'deregistered') for (const id of run.services) run.deregister('app', id);
    if (fate === 'missing') run.shutDown('app');
    run.wait(610);
    expect(run.down.sort(), fate).toEqual(['invented', 'shop']);
    remedy(run);
    expect(run.down, fate).toEqual([]);
  }
});

test.each(remedies)(
  'after %s, the deregistered instance of another host still counts as failed',
  (_, remedy) => {
    const run = new Cluster('any');
    run.register('app', 'a', 'critical', { tags: ['false'] });
    run.set('web', 'a', 'critical');
    run.wait(70);
    for (const node of ['web', 'app']) run.deregister(node, 'a');
    remedy(run);
    run.wait(60);
    expect(run.open('service')).toMatchObject([
      { tags: [], output: expect.stringMatching(/0 of 1\.\nThe instance on web /) },
    ]);
  },
);

test.each<[string, CommandBody]>([
  ['deregistered itself', { kind: 'catalog.deregister', node: 'app', serviceId: '', checkId: '' }],
  ['left', { kind: 'node.left', node: 'app', life: 1, cause: 'leave' }],
])('a host that has %s keeps no check beyond its revocation', (_, exit) => {
  const run = new Cluster('any');
  const write = setCheck('app', 'critical');
  run.apply(exit);
  run.apply(write);
  run.revoke();
  run.apply({ ...write, node: { ...write.node, skipUpdate: true } });
  expect(run.fsm.state.catalog.checksOf('app')).toEqual([]);
  expect(run.open()).toEqual([]);
});

test('only a token that still exists allows the name of a revoked host again', () => {
  const run = new Cluster('any');
  const { enrolledNodes, revokedNames } = run.fsm.state;
  const admit = () =>
    ({
      kind: 'enrollment.admit',
      node: 'app',
      accessorId: enrolledNodes.get('app')!.accessorIds.agent,
    }) as const;
  const delayed = admit();
  run.revoke();
  run.apply(delayed);
  expect(revokedNames.has('app')).toBe(true);
  run.apply({
    kind: 'enrollment.enroll',
    ...applicant('app', 'any', 'client', 'new'),
    ...tokenFields(),
  });
  run.apply(admit());
  expect(revokedNames.has('app')).toBe(false);
});

test.each(['host', 'join token'])(
  'the failed instances of a host that has left for good count until the %s is revoked',
  (revoked) => {
    const run = new Cluster('any');
    const [own, other] = run.fsm.state.joinTokens.keys();
    run.register('web', 'a', 'passing', { minPassing: '100%' });
    run.register('app', 'b', 'critical');
    run.wait(70);
    run.deregister('app', 'b');
    run.apply({ kind: 'node.retire', node: 'app', isLeaving: true });
    run.shutDown('app');
    run.loadOwnSnapshot();
    run.apply({ kind: 'joinToken.revoke', id: other!, withHosts: true });
    run.apply({ kind: 'joinToken.revoke', id: own! });
    expect(run.down).toEqual(['shop']);
    if (revoked === 'host') run.revoke();
    else run.apply({ kind: 'joinToken.revoke', id: own!, withHosts: true });
    expect(run.down).toEqual([]);
  },
);

test('a refused service does not keep the size warning', () => {
  const run = new Cluster('limited');
  const isWarnedAfter = (...names: string[]) => {
    run.apply({
      ...{ kind: 'sync', identity: identityOf('app'), journalId: 'j', revision: 100 },
      services: names.map((name) => serviceOf(name)),
      checks: names.map((name) => checkOf(name, { serviceId: name })),
      limit: { rowsMax: 100, bytesMax: 1e6, servicesMax: 1 },
    });
    return run.fsm.state.catalog.check('app', '_agent_size_limit') !== undefined;
  };
  expect([isWarnedAfter('blog-1', 'blog-2', 'shop'), isWarnedAfter('blog-1', 'shop')]).toEqual([true, false]);
});

const orders = [
  'remove remedy replace',
  'remove replace remedy',
  'remove withdraw remedy replace',
  'remove replace withdraw remedy',
  'remedy start remove replace',
];

test.each(orders.flatMap((order) => [2, 101].map((count) => [count, order] as const)))(
  'a service does not wait for replacements of %i invented instances: %s',
  (count, order) => {
    for (const [, remedy] of remedies) {
      const run = new Cluster('any');
      const fields = { name: 'shop', minPassing: '100%' };
      const ids = Array.from({ length: count }, (_, at) => `i${at}`);
      run.register('web', 'a', 'passing', fields);
      run.send('app', ...ids.map((id) => ({ kind: 'service.put', service: serviceOf(id, fields) }) as const));
      run.register('app', 'failing', 'critical', fields);
      run.set('web', 'a', 'critical');
      run.wait(70);
      const steps: Record<string, () => void> = {
        remove: () => run.deregister('web', 'a'),
        start: () => run.register('web', 'b', 'critical', fields),
        replace: () => run.register('web', 'b', 'passing', fields),
        withdraw: () => run.sync(),
        remedy: () => remedy(run),
      };
      for (const step of order.split(' ')) {
        expect(run.down, `before ${step}`).toEqual(['shop']);
        steps[step]!();
        run.loadOwnSnapshot();
      }
      expect(run.down).toEqual([]);
    }
  },
);
