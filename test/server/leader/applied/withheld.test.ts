import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { notifySchema } from '../../../../proto/schema/notify/settings.ts';
import { type JoinTokenDraft, nodePatterns } from '../../../../proto/schema/rpc/enrollment.ts';
import { workOf } from '../../../../server/leader/applied/agent-work.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { recipientsOf } from '../../../../server/notify/decide/routing/routing.ts';
import { isWithheld } from '../../../../server/state/fsm/applied/withheld.ts';
import { metaOf } from '../../../../server/state/fsm/catalog/host-fields.ts';
import { upgradeState } from '../../../../server/state/upgrade/steps.ts';
import { applicant, joinTokenOf, tokenFields } from '../../api/enrollment/fixtures.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { sourcesOf } from './sources.ts';

const node = 'till-db';
const check = { id: 'db', name: 'db', http: 'http://app:hunter22@db.example/', interval: '10s' };

class Cluster extends FsmHarness {
  enroll(fields: Partial<JoinTokenDraft>) {
    const secret = JSON.stringify(fields);
    const token = { ...joinTokenOf(secret, fields), role: 'remote' } as const;
    this.commit({ kind: 'joinToken.create', token });
    const body = { ...applicant(node, secret, 'remote'), ...tokenFields() };
    return this.commit({ kind: 'enrollment.enroll', ...body }).refusal;
  }

  work(digest = 'old') {
    const meta = metaOf(this.fsm.state, { node, nodeId: '', meta: { role: 'db', site: 'porto' } });
    return runAtOnce(workOf(this.fsm.state, { name: node, meta }, digest));
  }
}

function clusterWith(token: Partial<JoinTokenDraft>): Cluster {
  const cluster = new Cluster();
  expect(cluster.enroll(token)).toBeNull();
  return cluster;
}

const lisbon = { site: 'lisbon' };
const tills = { nodes: ['till-*'] };

test.each<[Partial<JoinTokenDraft>, object, boolean]>([
  [lisbon, {}, false],
  [lisbon, { meta: { role: 'db' } }, false],
  [lisbon, { node }, false],
  [lisbon, { site: '!porto' }, false],
  [lisbon, { site: 'porto' }, false],
  [lisbon, { site: 'lisbon', node: '!till-*' }, false],
  [lisbon, { site: 'lisbon' }, true],
  [lisbon, { meta: { site: '*' } }, true],
  [{}, { site: '!*' }, false],
  [{}, { site: '*' }, false],
  [tills, { node: '*' }, false],
  [tills, { node: '!web-*' }, false],
  [tills, { node: ['*-db', 'till-1'] }, false],
  [tills, { node: 'TILL-*' }, true],
  [tills, { node }, true],
  [{ nodes: [node] }, { node: '*-db' }, true],
])('with the token %j and the selector %j, a remote host gets the secret: %s', (token, select, isSent) => {
  const cluster = clusterWith(token);
  cluster.define({
    fleet_checks: [
      {
        ...check,
        name: check.http,
        labels: { url: check.http },
        notes: check.http,
        token: 'hunter22',
        select,
      },
    ],
  });
  cluster.define({ targets: [{ name: 'shop', checks: [check], from: { select } }] });
  cluster.commit({ kind: 'targets.assign', moves: [['shop', [node]]] });
  const { checks, targets } = cluster.work().work!;
  expect([checks, targets].map((sent) => JSON.stringify(sent).includes('hunter22'))).toEqual([
    isSent,
    isSent,
  ]);
});

test.each([
  [{ args: ['check_mysql', '-p', 'MARKER'] }, {}, false],
  [{ args: ['mysql', '-pMARKER', `\${env:HOME}`] }, {}, false],
  [{ ScriptArgs: ['sh', '-c', 'redis-cli -a MARKER ping'] }, {}, false],
  [{ args: ['check_mysql', '-p', 'MARKER'] }, { site: '*' }, true],
  [{ args: ['/bin/MARKER'] }, {}, true],
])('the script %j with the selector %j is sent to a remote host: %s', (keys, select, isSent) => {
  const cluster = clusterWith(lisbon);
  const script = { id: 'db', interval: '10s', ...keys };
  cluster.define({ fleet_checks: [{ ...script, select }] });
  cluster.define({ targets: [{ name: 'shop', checks: [script], from: { select } }] });
  cluster.commit({ kind: 'targets.assign', moves: [['shop', [node]]] });
  const { checks, targets } = cluster.work().work!;
  expect([checks, targets].map((sent) => JSON.stringify(sent).includes('MARKER'))).toEqual([isSent, isSent]);
});

const spec = (cluster: Cluster) => cluster.work().work!.checks[0]!.definition.spec;

test.each([
  [{ http: 'http://t.example/bot123456:TOKEN/getMe' }, 'refused', 'http'],
  [{ http: 'http://t.example/?pin=1234' }, 'refused', 'http'],
  [{ http: 'http://t.example/', header: { 'X-Tenant': 'Zx9Qw8Er7Ty6' } }, 'refused', 'http'],
  [{ http: 'http://t.example/', method: 'POST', body: '{"id":"Zx9Qw8Er7Ty6"}' }, 'refused', 'http'],
  [{ http: 'http://t.example/?token=word' }, 'refused', 'refused'],
  [{ http: 'http://t.example/', method: 'POST', body: '{"password":"word"}' }, 'refused', 'refused'],
  [{ args: ['check_procs', '-w', '2000'] }, 'refused', 'refused'],
  [
    { http: 'http://t.example/de/impressum/12345?part=postgres', header: { 'X-Tenant': 'acme' } },
    'http',
    'http',
  ],
])('a remote host gets %j as %s, and as %s if it had it before the upgrade', (keys, ofNew, ofFormer) => {
  const definition = { id: 'db', interval: '10s', ...keys };
  const cluster = new Cluster(8);
  cluster.enroll({});
  cluster.define({ fleet_checks: [definition] });
  expect(spec(cluster).type).toBe(ofFormer);
  upgradeState(cluster.fsm.state, 9);
  expect(spec(cluster).type).toBe(ofFormer);
  cluster.define({ fleet_checks: [definition] });
  expect(spec(cluster).type).toBe(ofFormer);
  cluster.define({ fleet_checks: [{ ...definition, interval: '20s' }] });
  expect(spec(cluster).type).toBe(ofNew);
});

test('after the upgrade, apply takes a check for withheld only if it is changed', () => {
  const cluster = new Cluster(8);
  cluster.enroll({});
  const definition = { ...check, http: 'http://t.example/bot123456:TOKEN/getMe' };
  cluster.define({ fleet_checks: [definition] });
  const state = upgradeState(cluster.fsm.state, 9);
  const isWithheldWith = (interval: string) => {
    const sources = sourcesOf({ fleet_checks: [{ ...definition, interval }] });
    const [given] = runAtOnce(planApply(state, sources, false)).given;
    return given?.kind === 'fleet_checks' ? isWithheld(state, given.definition, node) : undefined;
  };
  expect(['10s', '20s'].map(isWithheldWith)).toEqual([false, true]);
});

test.each([
  ['unchanged', '10s', 'http'],
  ['changed', '20s', 'refused'],
])('after a prune is undone, a remote host has its %s check from before the upgrade', (_, interval, type) => {
  const cluster = new Cluster(8);
  cluster.enroll({});
  const definition = { ...check, http: 'http://t.example/bot123456:TOKEN/getMe' };
  cluster.define({ fleet_checks: [definition] });
  const state = upgradeState(cluster.fsm.state, 9);
  const removal = commandOf(runAtOnce(planApply(state, [], true)), { by: '', token: '' }, 'dc1');
  cluster.commit({ kind: 'definitions.store', ...removal, prune: {} });
  const reordered = Object.fromEntries(Object.entries(definition).reverse());
  const again = { fleet_checks: [{ ...reordered, interval }] };
  const [given] = runAtOnce(planApply(state, sourcesOf(again), false)).given;
  expect(given?.kind === 'fleet_checks' && isWithheld(state, given.definition, node)).toBe(type !== 'http');
  cluster.define(again);
  expect(spec(cluster).type).toBe(type);
});

test('a host that enrolls after the upgrade gets no token from an older definition', () => {
  const cluster = new Cluster(8);
  cluster.enroll({});
  cluster.define({ fleet_checks: [{ ...check, http: 'http://t.example/bot123456:TOKEN/getMe' }] });
  upgradeState(cluster.fsm.state, 9);
  cluster.enroll(lisbon);
  expect(spec(cluster).type).toBe('refused');
});

test('a command in a container is withheld if it has arguments', () => {
  const cluster = clusterWith(lisbon);
  const args = ['redis-cli', '-a', 'MARKER'];
  cluster.define({ fleet_checks: [{ id: 'db', interval: '10s', docker_container_id: 'db', args }] });
  expect(cluster.work().work!.checks).toMatchObject([{ definition: { spec: { type: 'refused' } } }]);
});

test('a withheld check is a placeholder until the host enrolls with a token for its name', () => {
  const cluster = clusterWith({});
  cluster.define({ fleet_checks: [{ ...check, select: { node } }] });
  cluster.define({ fleet_checks: [{ ...check, id: 'open', http: 'http://db.example/' }] });
  const before = cluster.work();
  expect(before.work!.checks.map(({ definition }) => definition.spec.type)).toEqual(['refused', 'http']);
  cluster.enroll(tills);
  const after = cluster.work(before.digest);
  expect(after.index).toBeGreaterThan(before.index);
  expect(after.work!.checks.map(({ definition }) => definition.spec.type)).toEqual(['http', 'http']);
});

test.each([
  ['the default routes', undefined],
  [
    'a route for its name and labels',
    [{ receiver: 'ops', match: { check: 'Orders', labels: { team: 'shop' } } }],
  ],
])('a withheld check is notified by %s', (_, given) => {
  const cluster = clusterWith({});
  cluster.define({ fleet_checks: [{ ...check, name: 'Orders', labels: { team: 'shop' } }] });
  const { id, name, labels = {} } = cluster.work().work!.checks[0]!.definition;
  const receivers = [{ name: 'ops', type: 'webhook', url: 'https://example.com/' }];
  const { routes } = notifyConfigOf(notifySchema.parse({ receivers, routes: given }));
  const host = { node, datacenter: 'dc1', service: '', serviceName: '', tags: [], meta: {} };
  // The first route that matches decides, so the default route for all warnings does not delay this one.
  const [first] = recipientsOf(routes, { ...host, check: id, checkName: name, labels }, 'warning');
  expect(first).toMatchObject({ receiver: 'ops', delayMs: 3_000 });
});

test('the digest does not depend on a withheld secret', () => {
  const [one, other] = ['first', 'second'].map((password) => {
    const cluster = clusterWith({});
    cluster.define({ fleet_checks: [{ ...check, http: `http://app:${password}@db.example/` }] });
    return cluster.work().digest;
  });
  expect(one).toBe(other);
});

test('a join token enrolls only its names, and must fix a part of them', () => {
  expect(clusterWith({}).enroll({ nodes: ['probe-*'] })).toMatchObject({
    message: expect.stringContaining('only for hosts named probe-*'),
  });
  expect(['*', '?*', '!db-*', 'db-*'].filter((each) => nodePatterns.safeParse([each]).success)).toEqual([
    'db-*',
  ]);
});
