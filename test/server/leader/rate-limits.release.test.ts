/** The limits for each node, token and cron URL, through the RPC methods of three servers. */

import { expect, test } from 'vitest';
import { isExpected } from '../../../proto/errors.ts';
import type { CallMethod, ParamsOf } from '../../../proto/rpc/rpc.ts';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../../proto/schema/constants.ts';
import type { JournalRecord } from '../../../proto/schema/journal.ts';
import type { NodeLimits } from '../../../proto/schema/node-limits.ts';
import { management, putToken, writeNode } from '../api/rpc/tokens.ts';
import { TestCluster, until } from '../cluster.ts';
import { checkOf, identityOf, put, serviceOf, turned, withoutProblems } from '../fsm-harness.ts';
import { cronReport } from './applied/cron-report.ts';
import { sourcesOf } from './applied/sources.ts';

const range = (count: number) => Array.from({ length: count }, (_, at) => at);

/** With `rowsMax` 100, a node may write 200 events at once. */
async function start(nodeLimits: Partial<NodeLimits> = { rowsMax: 100, eventsPerSecond: 1 }) {
  const cluster = new TestCluster('limits');
  const acl = { defaultPolicy: 'deny', initialManagement: management } as const;
  const leader = await cluster.grow(3, { acl, nodeLimits, retention: { eventsMax: 1_000 } });
  await cluster.settle(2_000);
  for (const node of ['web', 'db']) {
    leader.gossip.setMember(node, { id: `id-${node}` });
    await until(cluster, putToken(leader.rpc, node, [writeNode(node)]));
  }
  await until(cluster, putToken(leader.rpc, 'shop', [{ ...writeNode('shop'), resource: 'service' }]));
  let calls = 0;
  /** Each call goes to the next server. Resolves with 'ok' or the code of the error. */
  const call = <M extends CallMethod>(token: string, method: M, params: ParamsOf<M>) => {
    const peer = { kind: 'agent', node: token, nodeId: `id-${token}`, clusterId: '', token } as const;
    const answer: Promise<unknown> = cluster.servers[calls++ % 3]!.handlers!.calls[method](
      params as never,
      peer,
    );
    return answer.then(
      () => 'ok',
      (error: unknown) => (isExpected(error) ? error.code : Promise.reject(error)),
    );
  };
  const deliver = (node: string, records: JournalRecord[], journalId = 'j') =>
    call(node, 'journal.deliver', { identity: identityOf(node), journalId, records });
  const compare = (checks: OwnCheck[]) =>
    call('web', 'journal.compare', {
      identity: identityOf('web'),
      journalId: 'j',
      revision: 9_999,
      services: [],
      checks,
    });
  const register = (token: string, checks: OwnCheck[]) => {
    const node = {
      name: 'web',
      id: '',
      address: '',
      datacenter: 'dc1',
      taggedAddresses: null,
      meta: null,
      skipUpdate: true,
    };
    const service = token === 'shop' ? serviceOf('shop') : null;
    const rows = checks.map((check) => ({
      ...check,
      node: 'web',
      serviceId: service?.id ?? '',
      serviceName: '',
      serviceTags: [],
    }));
    const body = { kind: 'catalog.register', node, service, checks: rows } as const;
    return call(token, 'catalog.write', { body, idempotencyKey: null });
  };
  const done = <T>(promise: Promise<T>) => until(cluster, promise);
  await done(deliver('web', []));
  const { state } = leader.consensus.fsm;
  const eventsOf = (node: string) => withoutProblems(leader.events).filter(({ Node }) => Node === node);
  return { cluster, leader, state, call, deliver, compare, register, done, eventsOf };
}

type Setup = Awaited<ReturnType<typeof start>>;
const tenChecks = (round: number) =>
  range(10).map((at) => checkOf(`c${at}`, { status: round % 2 ? 'critical' : 'passing' }));
const putAll = (checks: OwnCheck[]) => checks.map((check, at) => put(at + 1, check));

const floods: Record<string, (setup: Setup, round: number) => Promise<string>> = {
  'a new journal each time': ({ deliver }, round) => deliver('web', putAll(tenChecks(round)), `j${round}`),
  comparisons: ({ compare }, round) => compare(tenChecks(round)),
  'the catalog API': ({ register }, round) => register('web', tenChecks(round)),
};

test.each(Object.keys(floods))(
  'a host that floods with %s is slowed down and reported, and others are not',
  async (how) => {
    const setup = await start();
    const { cluster, state, deliver, done, eventsOf } = setup;
    for (const round of range(30)) await done(floods[how]!(setup, round));
    const answers = await done(Promise.all(range(100).map((round) => floods[how]!(setup, 30 + round))));
    expect(answers).toContain('RATE_LIMITED');
    expect(eventsOf('web').length).toBeLessThan(230);
    expect(await done(deliver('db', putAll(tenChecks(1))))).toBe('ok');
    await cluster.settle(2_000);
    const problem = () => state.problems.get('web')?.get('_agent_rate_limit');
    expect(problem()).toMatchObject({
      ended: null,
      output: expect.stringContaining('limits.node_events_per_second'),
    });
    await cluster.settle(100_000);
    expect(problem()?.ended).toMatchObject({ status: 'passing' });
    expect(await done(floods[how]!(setup, 201))).toBe('ok');
  },
);

test('after large writes a host waits for its next write, and another host does not', async () => {
  const { cluster, deliver, done } = await start({});
  const large = range(250).map((at) => checkOf(`c${at}`, { output: 'x'.repeat(4_000) }));
  const finished: string[] = [];
  await done(deliver('web', putAll(large), 'first'));
  const writes = ['web', 'db'].map((node) =>
    deliver(node, putAll(tenChecks(1))).then((answer) => finished.push(`${node} ${answer}`)),
  );
  await cluster.settle(200);
  expect(finished).toEqual(['db ok']);
  await done(Promise.all(writes));
  expect(finished).toEqual(['db ok', 'web ok']);
});

test('a token for a service does not use up the rate of the node', async () => {
  const { register, deliver, done } = await start();
  const answers = [];
  for (const round of range(30)) answers.push(await done(register('shop', tenChecks(round))));
  expect(answers.at(-1)).toBe('RATE_LIMITED');
  expect(await done(deliver('web', [put(1, checkOf('disk'))]))).toBe('ok');
});

test('writes without events are limited by their bytes', async () => {
  const { register, done } = await start({ bytesMax: 10_000, bytesPerSecond: 1_024 });
  const writes = range(40).map((round) => register('web', [checkOf('c', { output: `run ${round}` })]));
  expect(await done(Promise.all(writes))).toContain('RATE_LIMITED');
});

test('a node at its limit of rows loses new checks, still reports a failure, and recovers after a removal', async () => {
  const { state, deliver, compare, register, done, eventsOf } = await start({ rowsMax: 100 });
  const checks = range(110).map((at) => checkOf(`c${at}`));
  await done(deliver('web', [...putAll(checks), turned(111, 'c0', 'critical')]));
  expect(eventsOf('web').slice(-3)).toMatchObject([
    { Check: 'c0', To: 'critical' },
    // The check serfHealth is one of the 100 rows.
    { Kind: 'journal.lost', Cause: 'limit', Evidence: { Count: 11 } },
    { Check: '_agent_size_limit', To: 'warning', Output: expect.stringContaining('limits.node_max_rows') },
  ]);
  expect(await done(register('web', [checkOf('more')]))).toBe('NODE_FULL');
  expect(await done(register('web', [checkOf('c1', { status: 'critical' })]))).toBe('ok');
  await done(compare(checks));
  expect(state.catalog.sizeOf('web').rows).toBe(101);
  expect(state.catalog.check('web', '_agent_size_limit')).toBeDefined();
  await done(compare(checks.slice(20)));
  expect(state.catalog.check('web', 'c109')).toBeDefined();
  expect(state.problems.get('web')?.get('_agent_size_limit')?.ended).toMatchObject({ status: 'passing' });
});

test('on a full node, maintenance does not keep out the first check of a service', async () => {
  const { state, deliver, done } = await start({ rowsMax: 100 });
  const ofShop = (id: string) => checkOf(id, { serviceId: 'shop', status: 'critical' });
  const filler = range(97).map((at) => checkOf(`c${at}`));
  const service = {
    kind: 'service.put',
    revision: 1,
    observedAtWallMs: 0,
    service: serviceOf('shop'),
  } as const;
  const checks = [ofShop('_service_maintenance:shop'), ...filler, ofShop('port')];
  await done(deliver('web', [service, ...checks.map((check, at) => put(at + 2, check))]));
  expect(state.catalog.check('web', 'port')?.status).toBe('critical');
});

test('a token for a service cannot mark its check as a fleet check', async () => {
  const { register, done } = await start();
  const marked = checkOf('port', { definition: { FleetCheck: true } });
  expect(await done(register('shop', [marked]))).toBe('PERMISSION_DENIED');
});

test('a node at its size limit reports a failure with the start of the output', async () => {
  const { state, deliver, done } = await start({ bytesMax: 20_000 });
  const output = 'x'.repeat(4_000);
  const checks = range(6).map((at) => checkOf(`c${at}`, { output: at === 0 ? '' : output }));
  await done(
    deliver('web', [...putAll(checks), { ...turned(7, 'c0', 'critical'), output } as JournalRecord]),
  );
  expect(state.catalog.check('web', 'c5')).toBeUndefined();
  expect(state.catalog.check('web', 'c0')).toMatchObject({
    status: 'critical',
    output: `${'x'.repeat(200)}…`,
  });
  expect(state.catalog.check('web', '_agent_size_limit')?.output).toContain('limits.node_max_size');
});

test('with the default limits, 2,000 checks with full outputs can fail and recover at once', async () => {
  const { state, deliver, done, eventsOf } = await start({});
  const output = 'x'.repeat(4_096);
  const records = putAll(range(2_000).map((at) => checkOf(`c${at}`)));
  for (const status of ['critical', 'passing'] as const)
    for (const at of range(2_000))
      records.push({ ...turned(records.length + 1, `c${at}`, status), output } as JournalRecord);
  while (records.length > 0) expect(await done(deliver('web', records.splice(0, 250)))).toBe('ok');
  expect(eventsOf('web').filter(({ Output }) => Output === output)).toHaveLength(4_000);
  expect(state.catalog.sizeOf('web').rows).toBe(2_001);
});

test('a cron URL is limited, and many successes do not keep a failure out', async () => {
  const { cluster, state, call, done, eventsOf } = await start({});
  const definitions = sourcesOf({ cron_jobs: [{ name: 'backup', every: '24h' }] });
  await done(call(management, 'fleet.put', { definitions, prune: false, dryRun: false, by: '' }));
  const { secret } = state.cronRuns.get('backup')!;
  const ping = (signal: 'success' | 'fail') =>
    call('web', 'cron.ping', cronReport(secret, { signal, body: 'x'.repeat(2_000) }));
  await done(ping('success'));
  expect(await done(Promise.all(range(450).map(() => ping('success'))))).toContain('RATE_LIMITED');
  expect(await done(ping('fail'))).toBe('ok');
  await cluster.settle(2_000);
  expect(state.catalog.check('backup', '_agent_rate_limit')?.output).toContain('cron job backup');
  await cluster.settle(300_000);
  expect(state.catalog.check('backup', '_agent_rate_limit')).toBeUndefined();
  const before = eventsOf('backup').length;
  for (const round of range(100)) await done(ping(round % 2 ? 'fail' : 'success'));
  expect(eventsOf('backup').length - before).toBeLessThan(65);
});

test('a host that turns maintenance on and off is charged for the events of its failing checks', async () => {
  const { cluster, deliver, done } = await start();
  const failing = range(50).map((at) =>
    checkOf(`c${at}`, { status: 'critical', definition: { StartPeriodMs: 0 } }),
  );
  await done(deliver('web', putAll(failing)));
  const answers: string[] = [];
  for (const round of range(8)) {
    // After maintenance, a problem stays suppressed for some time, while the leader waits for a new result.
    await cluster.settle(round % 2 === 0 ? 30_000 : 1_000);
    const revision = 51 + round;
    const enable = put(revision, checkOf(nodeMaintenance, { status: 'critical', type: 'maintenance' }));
    const disable = {
      kind: 'check.remove',
      check: nodeMaintenance,
      revision,
      observedAtWallMs: enable.observedAtWallMs,
    } as const;
    answers.push(await done(deliver('web', [round % 2 === 0 ? enable : disable])));
  }
  expect(answers.join(' ')).toMatch(/^ok .*RATE_LIMITED/);
});
