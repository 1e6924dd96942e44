import { expect, test, vi } from 'vitest';
import type { CallMethod, ParamsOf } from '../../../../../proto/rpc/rpc.ts';
import { registeredChecksMax } from '../../../../../proto/schema/registration-limit.ts';
import { localRpc } from '../../../../../server/api/rpc/in-process.ts';
import { TestCluster, until } from '../../../cluster.ts';
import { checkOf, identityOf } from '../../../fsm-harness.ts';
import { cronReport } from '../../../leader/applied/cron-report.ts';
import { sourcesOf } from '../../../leader/applied/sources.ts';
import { sessionOf } from '../../../state/fsm/kv/fixtures.ts';

const cluster = new TestCluster('refusals');
const leader = await cluster.grow(1, { nodeLimits: { rowsMax: 2 } });
const rpc = localRpc(
  leader.handlers!,
  { kind: 'agent', node: 'job', nodeId: 'id-job', clusterId: '' },
  cluster.clock,
);
const call = <M extends CallMethod>(method: M, params: ParamsOf<M>) =>
  until(cluster, rpc.call(method, params));
const definitions = sourcesOf({ cron_jobs: [{ name: 'job', every: '24h' }] });
await call('fleet.put', { definitions, prune: false, dryRun: false, by: '' });
const [[, secret]] = (await call('cron.secrets', {})).secrets as [[string, string]];
const journal = { identity: identityOf('job'), journalId: 'j', revision: 0 };
let serial = 0;

function register(serviceId: string, length = 1) {
  const node = {
    name: 'db',
    id: '',
    address: 'db',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: false,
  };
  const checks = Array.from({ length }, () => ({
    ...checkOf(`c${serial++}`),
    serviceId,
    node: 'db',
    serviceName: '',
    serviceTags: [],
  }));
  return call('catalog.write', {
    body: { kind: 'catalog.register', node, service: null, checks },
    idempotencyKey: null,
  });
}

const deregister = { kind: 'catalog.deregister', node: 'job', serviceId: '', checkId: '' } as const;

test.each<[string, string, () => Promise<unknown>]>([
  ['a delivery under a taken name', 'is used by', () => call('journal.deliver', { ...journal, records: [] })],
  [
    'a comparison under a taken name',
    'is used by',
    () => call('journal.compare', { ...journal, services: [], checks: [] }),
  ],
  ['a check of an unknown service', 'Missing service', () => register('unknown')],
  ['too many checks', 'in several requests', () => register('', registeredChecksMax + 1)],
  ['a check on a full node', 'has reached', () => register('')],
  [
    'the removal of a cron job',
    'rollcall apply',
    () => call('catalog.write', { body: deregister, idempotencyKey: null }),
  ],
  ['a session of an unknown node', 'Missing node', () => call('session.create', sessionOf('unknown'))],
  [
    'one start too many of a cron job',
    'have started',
    () => call('cron.ping', cronReport(secret, { signal: 'start', runId: `r${serial++}` })),
  ],
])('a refused request writes nothing: %s', async (_, message, send) => {
  const reachLimit = async () => {
    for (let count = 0; count < 200; count++) await send();
  };
  await expect(reachLimit()).rejects.toThrow(message);
  await cluster.settle(2_000);
  const propose = vi.spyOn(leader.consensus.raftNode, 'propose');
  await expect(send()).rejects.toThrow(message);
  expect(propose.mock.calls).toEqual([]);
  propose.mockRestore();
});
