import { expect, test } from 'vitest';
import { compileEventFilter, everyEvent } from '../../../../../proto/filter/event-filter.ts';
import { nodeMaintenance } from '../../../../../proto/schema/constants.ts';
import { healthEvent } from '../../../../../proto/schema/event.ts';
import { silenceCommand } from '../../../../sim/histories/commands.ts';
import { JudgedCluster } from './harness.ts';

function clusterOf(...nodes: string[]) {
  const cluster = new JudgedCluster();
  for (const node of nodes) cluster.alive(node);
  /** The `problem.*` events since the last call, as `opened web-1/disk critical [Suppressed]`. */
  const heard = () =>
    cluster.log
      .splice(0)
      .filter(({ Kind }) => Kind.startsWith('problem.'))
      .map(({ Kind, Node, Check, Service, To, Suppressed }) =>
        `${Kind.slice('problem.'.length)} ${Node}/${Check || Service} ${To} ${Suppressed}`.trimEnd(),
      );
  return { cluster, heard };
}

test('a check opens, changes and resolves its problem', () => {
  const { cluster } = clusterOf('blog');
  cluster.addCheck('blog', 'home');
  cluster.log.length = 0;
  for (const status of ['warning', 'critical', 'stale', 'passing'] as const)
    cluster.send('blog', {
      kind: 'check.status',
      check: 'home',
      status,
      output: 'HTTP\nbody',
      cause: 'check',
    });
  const events = cluster.log.filter(({ Kind }) => Kind.startsWith('problem.'));
  const Ref = events[0]!.Offset;
  expect(events.map((event) => healthEvent.parse(event))).toMatchObject([
    { Kind: 'problem.opened', From: '', To: 'warning', Ref: 0, Suppressed: '' },
    { Kind: 'problem.changed', From: 'warning', To: 'critical', Ref },
    { Kind: 'problem.resolved', From: 'critical', To: 'passing', Ref },
  ]);
  expect(events[1]!.Output).toMatch(/^blog: home is critical.*HTTP$/);
});

test('the check of a service is heard at once, and the service after 3 s', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.register('web-1', 'v1', 'passing');
  cluster.set('web-1', 'v1', 'critical');
  expect(heard()).toEqual(['opened web-1/v1 critical']);
  cluster.wait(3);
  expect(heard()).toEqual(['opened /shop critical']);
});

const ofNomad = { meta: { 'external-source': 'nomad' } };

test('the check of an instance of Nomad is heard after 3 s', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.register('web-1', 'v1', 'passing', ofNomad);
  cluster.set('web-1', 'v1', 'critical');
  cluster.wait(2);
  expect(heard()).toEqual([]);
  cluster.wait(1);
  expect(heard()).toEqual(['opened web-1/v1 critical', 'opened /shop critical']);
});

test('the end of a problem says for how long it was failing, as the title of its notification does', () => {
  const { cluster } = clusterOf('blog');
  cluster.addCheck('blog', 'home');
  for (const seconds of [1, 7]) {
    cluster.wait(48);
    cluster.set('blog', 'home', 'critical');
    cluster.wait(seconds);
    cluster.set('blog', 'home', 'passing');
  }
  expect(cluster.log.filter(({ Kind }) => Kind.startsWith('problem.')).map(({ Output }) => Output)).toEqual([
    'blog: home is critical.',
    'blog: home has recovered after 1 s.',
    'blog: home is critical.',
    'blog: home has recovered after 7 s.',
  ]);
});

test('what depends on a parent has 30 s to recover after it, also on a server that loads a snapshot', () => {
  const { cluster, heard } = clusterOf('web-1', 'web-2', 'db-1');
  for (const node of ['web-1', 'web-2'])
    cluster.addCheck(node, 'app', { definition: { DependsOn: [{ Node: 'db-1' }] } });
  cluster.failed('db-1');
  for (const node of ['web-1', 'web-2']) cluster.set(node, 'app', 'critical');
  heard();
  cluster.alive('db-1');
  cluster.judge();
  cluster.wait(10);
  cluster.set('web-1', 'app', 'passing');
  cluster.loadOwnSnapshot();
  cluster.addCheck('web-2', 'other');
  cluster.wait(19);
  expect(heard()).toEqual(['resolved db-1/ passing', 'resolved web-1/app passing parent: node db-1']);
  cluster.wait(1);
  expect(heard()).toEqual(['changed web-2/app critical']);
});

test('a deployment of Nomad is not heard, even if the old instance fails while it stops', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.register('web-1', 'v1', 'passing', ofNomad);
  cluster.set('web-1', 'v1', 'critical');
  cluster.wait(2);
  cluster.deregister('web-1', 'v1');
  cluster.wait(5);
  cluster.register('web-1', 'v2', 'critical', ofNomad);
  cluster.wait(50);
  cluster.set('web-1', 'v2', 'passing');
  cluster.wait(120);
  expect(heard()).toEqual([]);
});

test('an instance that never passes is heard at the end of its start period, with its service', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.register('web-1', 'v1', 'critical');
  cluster.wait(59);
  expect(heard()).toEqual([]);
  cluster.wait(1);
  expect(heard()).toEqual(['opened web-1/v1 critical', 'opened /shop critical']);
  cluster.set('web-1', 'v1', 'passing');
  expect(heard()).toEqual(['resolved web-1/v1 passing', 'resolved /shop passing']);
});

test('a reboot is not heard, but a host that stays off is', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.shutDown('web-1');
  cluster.wait(90);
  cluster.alive('web-1');
  cluster.shutDown('web-1');
  cluster.wait(599);
  expect(heard()).toEqual([]);
  cluster.wait(1);
  expect(heard()).toEqual(['opened web-1/ critical']);
  cluster.apply({ kind: 'node.retire', node: 'web-1', isLeaving: false });
  expect(heard()).toEqual(['resolved web-1/ passing']);
});

test('a failure that began and ended while there was no leader is heard once', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.register('web-1', 'v1', 'passing');
  cluster.wait(100);
  const result = { kind: 'check.status', check: 'v1', output: '', cause: 'check' } as const;
  cluster.send(
    'web-1',
    { ...result, status: 'critical', ageMs: 50_000 },
    { ...result, status: 'passing', ageMs: 20_000 },
  );
  expect(heard()).toEqual(['opened web-1/v1 critical', 'resolved web-1/v1 passing']);
  cluster.register('web-1', 'v1', 'pending');
  expect(heard()).toEqual([]);
});

test('Suppressed follows silences, maintenance and parents, also after a snapshot was loaded', () => {
  const { cluster, heard } = clusterOf('web-1', 'db-1');
  cluster.register('db-1', 'db', 'passing');
  cluster.addCheck('web-1', 'app', { definition: { DependsOn: [{ Service: 'shop' }] } });
  cluster.set('web-1', 'app', 'critical');
  cluster.wait(10);
  cluster.apply(silenceCommand('s', 'web-*', 10_000));
  cluster.loadOwnSnapshot();
  cluster.wait(10);
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical', type: 'maintenance', notes: 'new disk' });
  cluster.send('web-1', { kind: 'check.remove', check: nodeMaintenance });
  cluster.loadOwnSnapshot();
  cluster.failed('db-1');
  cluster.judge();
  cluster.alive('db-1');
  cluster.judge();
  cluster.wait(30);
  expect(heard()).toEqual([
    'opened web-1/app critical',
    'changed web-1/app critical silence: upgrade (ann)',
    'changed web-1/app critical',
    'changed web-1/app critical maintenance: new disk',
    'changed web-1/app critical',
    'changed web-1/app critical parent: service shop',
    'opened db-1/ critical',
    'resolved db-1/ passing',
    'changed web-1/app critical',
  ]);
});

test('a replaced silence changes the problems of its old and its new pattern', () => {
  const { cluster, heard } = clusterOf('web-1', 'db-1', 'lab-1');
  for (const node of ['web-1', 'db-1', 'lab-1']) {
    cluster.addCheck(node, 'disk');
    cluster.set(node, 'disk', 'critical');
  }
  cluster.apply(silenceCommand('s', 'web-*', 60_000));
  cluster.apply(silenceCommand('s', 'db-*', 60_000));
  cluster.apply({ kind: 'silence.remove', id: 's' });
  expect(heard().slice(3)).toEqual([
    'changed web-1/disk critical silence: upgrade (ann)',
    'changed web-1/disk critical',
    'changed db-1/disk critical silence: upgrade (ann)',
    'changed db-1/disk critical',
  ]);
});

test('a service is suppressed while all of its causes are', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.register('web-1', 'v1', 'passing');
  cluster.apply(silenceCommand('s', 'web-1', 60_000));
  cluster.set('web-1', 'v1', 'critical');
  cluster.wait(60);
  expect(heard().filter((line) => line.includes('/shop'))).toEqual([
    'opened /shop critical silence: upgrade (ann)',
    'changed /shop critical',
  ]);
});

test('a warning of the servers is a problem', () => {
  const { cluster, heard } = clusterOf('s1');
  const warning = { kind: 'disk', subject: 'id-s1', node: 's1', output: '3 % free', receivers: [] } as const;
  cluster.apply({ kind: 'warning.begin', warning });
  cluster.apply({ kind: 'warning.end', offset: [...cluster.fsm.state.serverWarnings.keys()][0]! });
  expect(heard()).toEqual(['opened s1/_server_disk warning', 'resolved s1/_server_disk passing']);
});

test('a filter by label also gets the end of a check that was removed', () => {
  const { cluster } = clusterOf('web-1');
  const definition = { Labels: { team: 'shop' }, StartPeriodMs: 0 };
  cluster.addCheck('web-1', 'disk', { status: 'critical', definition });
  cluster.send('web-1', { kind: 'check.remove', check: 'disk' });
  cluster.wait(30);
  const matches = compileEventFilter(
    { ...everyEvent, kinds: ['problem.*'], labels: ['team=shop'] },
    () => undefined,
  );
  expect(cluster.log.filter(matches).map(({ Kind }) => Kind)).toEqual(['problem.opened', 'problem.resolved']);
});

test('a check without a parent follows its maintenance mode and a new depends_on', () => {
  const { cluster, heard } = clusterOf('web-1', 'db-1');
  cluster.addCheck('web-1', 'app');
  cluster.set('web-1', 'app', 'critical');
  cluster.failed('db-1');
  cluster.judge();
  heard();
  cluster.addCheck('web-1', nodeMaintenance, { status: 'critical', type: 'maintenance', notes: 'new disk' });
  cluster.send('web-1', { kind: 'check.remove', check: nodeMaintenance });
  cluster.addCheck('web-1', 'app', { status: 'critical', definition: { DependsOn: [{ Node: 'db-1' }] } });
  expect(heard()).toEqual([
    'changed web-1/app critical maintenance: new disk',
    'changed web-1/app critical',
    'changed web-1/app critical parent: node db-1',
  ]);
});

test('the problem of a check that waits for its next result follows a new depends_on', () => {
  const { cluster, heard } = clusterOf('web-1', 'db-1');
  cluster.addCheck('web-1', 'app');
  cluster.set('web-1', 'app', 'critical');
  cluster.addCheck('web-1', 'app', { status: 'pending' });
  cluster.failed('db-1');
  cluster.judge();
  heard();
  cluster.addCheck('web-1', 'app', { status: 'pending', definition: { DependsOn: [{ Node: 'db-1' }] } });
  expect(heard()).toEqual(['changed web-1/app critical parent: node db-1']);
});

test('a check that fails 2 s before its router is suppressed from its first event', () => {
  const { cluster, heard } = clusterOf('web-1', 'router');
  cluster.addCheck('web-1', 'app', { definition: { DependsOn: [{ Node: 'router' }] } });
  cluster.set('web-1', 'app', 'critical');
  cluster.wait(2);
  cluster.failed('router');
  cluster.wait(60);
  expect(heard().sort()).toEqual([
    'opened router/ critical',
    'opened web-1/app critical parent: node router',
  ]);
});

test('a warning that was critical while there was no leader is heard as critical, once', () => {
  const { cluster, heard } = clusterOf('web-1');
  cluster.addCheck('web-1', 'disk');
  cluster.set('web-1', 'disk', 'warning');
  cluster.wait(100);
  const result = { kind: 'check.status', check: 'disk', output: '', cause: 'check' } as const;
  cluster.send(
    'web-1',
    { ...result, status: 'critical', ageMs: 50_000 },
    { ...result, status: 'warning', ageMs: 20_000 },
  );
  cluster.wait(5);
  expect(heard()).toEqual([
    'opened web-1/disk warning',
    'changed web-1/disk critical',
    'changed web-1/disk warning',
  ]);
});
