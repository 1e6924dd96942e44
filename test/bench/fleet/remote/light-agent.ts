/**
 * A remote agent without checks that run, files, listeners, or timers that only look at the host. Everything
 * that talks to the servers is the product's own code, put together as in
 * `agent/run/start/remote-cluster.ts`, so the servers have the same work as with a real agent.
 */

import { AntiEntropy } from '../../../../agent/link/journal/anti-entropy.ts';
import { Journal } from '../../../../agent/link/journal/journal.ts';
import { connectRemote } from '../../../../agent/link/remote/connect.ts';
import { LinkHistory } from '../../../../agent/link/remote/link-history.ts';
import { RemoteServers } from '../../../../agent/link/remote/remote-servers.ts';
import { NodeIdCheck } from '../../../../agent/link/servers/node-id-check.ts';
import { AppliedWork } from '../../../../agent/local/applied/applied-work.ts';
import { LocalState } from '../../../../agent/local/local-state.ts';
import { RemoteDialer } from '../../../../proto/remote/dialer.ts';
import { makeRpcHost } from '../../../../proto/rpc/client.ts';
import { remoteCompareIntervalMs } from '../../../../proto/rpc/sync-interval.ts';
import { tcp } from '../../../../proto/rpc/tcp.ts';
import { MemoryDisk } from '../../../../proto/runtime/disk/memory-disk.ts';
import type { StoredValue } from '../../../../proto/runtime/host.ts';
import { hostRandom } from '../../../../proto/runtime/host-random.ts';
import type { Logger } from '../../../../proto/runtime/logger.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { retryUntilDone } from '../../../../proto/runtime/tasks/tasks.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { commandLevels, programVersion } from '../../../../proto/version.ts';
import { checkIds, outputOf, serviceOf } from './checks.ts';
import { QueueClock } from './connect-queue.ts';
import type { EnrolledHost } from './enroll.ts';

/** `hostRandom().unit` calls OpenSSL for each number. */
const random = { ...hostRandom(), unit: Math.random };
/** As in `agent/run/start/remote-cluster.ts`. */
const claimWaitMs = 1_500;

/** `remote.urls` and `remote.failed_after`. */
export interface RemoteSettings {
  readonly urls: readonly string[];
  readonly failedAfterMs: number;
}

export interface LightAgent {
  isConnected(): boolean;
  /**
   * Whether the servers have acknowledged all changes, and the catalog was compared since the agent last
   * had no connection.
   */
  isInSync(): boolean;
  setStatus(check: string, status: 'passing' | 'critical'): void;
}

function valueInMemory<T>(): StoredValue<T> {
  let value: T | undefined;
  const write = (next: T) => {
    value = next;
  };
  return { read: () => value, write, saved: async () => {} };
}

function unused(): never {
  throw new Error('a light agent runs no checks');
}

export async function startLightAgent(
  { node, nodeId, secret, credentials }: EnrolledHost,
  { urls, failedAfterMs }: RemoteSettings,
  serviceNames: readonly string[],
  logger: Logger,
): Promise<LightAgent> {
  const clock = new QueueClock();
  const startMs = clock.nowMs();
  const identity: AgentIdentity = {
    node,
    nodeId,
    address: '0.0.0.0',
    datacenter: 'dc1',
    taggedAddresses: {},
    meta: { 'consul-network-segment': '' },
    settings: {
      level: commandLevels.supported,
      remote: { failedAfterMs, sleeps: false, version: programVersion },
    },
  };
  const journal = await Journal.open({ disk: new MemoryDisk(), clock, random }, '/journal');
  const state = new LocalState({ wallMs: clock.wallMs, record: (draft) => journal.append(draft) });
  let clusterId = '';
  const rpcHost = makeRpcHost({
    clock,
    random,
    network: tcp,
    identity: () => ({ kind: 'agent', nodeId, node, clusterId }),
    ownToken: () => secret,
    handlers: {
      calls: {
        'agent.ping': async () => ({}),
        'agent.move': async ({ to }, peer) => {
          await link.move(peer, to);
          return {};
        },
        'agent.token': async () => ({ secret }),
        'agent.output': async () => ({ outputs: {} }),
        'agent.runHistory': async () => ({
          recordedForMs: Math.round(clock.nowMs() - startMs),
          gaps: [],
        }),
        'node.claim': async ({ claim, isVerified }) => idCheck.answer(claim, isVerified),
      },
    },
    defer: process.nextTick,
    onBug: (error) => logger.error(String(error)),
  });
  const idCheck: NodeIdCheck = new NodeIdCheck({
    clock,
    random,
    rpcHost,
    nodeId,
    node,
    isRemote: true,
    address: 'another remote host',
    onInUse: () => logger.error('the node id is in use'),
    onCopy: () => logger.error('another agent has this node id'),
  });
  const dialer = new RemoteDialer(null);
  const network = { dial: (url: string, signal?: AbortSignal) => dialer.dial(url, credentials, signal) };
  const servers: RemoteServers = new RemoteServers({
    clock,
    random,
    failedAfterMs,
    history: new LinkHistory(clock, logger),
    urls,
    sentUrls: valueInMemory(),
    isSyncDelayed: () => sync.isDelayed,
    connect: (url, signal) => clock.connectInTurn(signal, () => connectRemote(network, url, rpcHost, signal)),
    prepare: async (connection) => {
      const asked = idCheck.ask(connection).then((hasAnswer) => hasAnswer || idCheck.askSoon());
      await (clusterId === '' ? asked : Promise.race([asked, sleep(clock, claimWaitMs)]));
      clusterId = connection.peer.clusterId;
    },
  });
  const { link } = servers;
  const fleet = await AppliedWork.open({
    clock,
    random,
    logger,
    identity,
    rpc: () => link,
    policy: { enabled: true, allow: [] },
    checkTypes: { classOf: unused, load: unused },
    stored: valueInMemory(),
    outputLimits: () => ({ bytesMax: 4_096, discard: false }),
    onRun: () => {},
    setFleetChecks: () => {},
  });
  const sync = new AntiEntropy({
    clock,
    random,
    logger,
    identity,
    journal,
    state,
    rpc: link,
    compareIntervalMs: () => remoteCompareIntervalMs,
    onConnected: (listener) => link.onConnected(listener),
  });
  let connectedWallMs = 0;
  link.onConnected((isMove) => {
    if (!isMove) connectedWallMs = clock.wallMs();
    fleet.onConnected(isMove);
  });

  link.connectNow();
  // `RunHistory` asks for the time once an hour.
  const askTime = async () => (await link.call('leader.time', {})).wallMs > 0;
  void retryUntilDone(
    { clock, signal: new AbortController().signal, intervalMs: 5_000, firstMs: 0 },
    askTime,
  );
  sync.start();
  idCheck.repeat(
    () => idCheck.ask(link),
    () => remoteCompareIntervalMs * (1 + random.unit()),
  );
  sync.compareSoon();
  register(state, serviceNames);
  fleet.start({ reportMs: servers.pingMs, lastOutageMs: () => servers.lastOutageMs() });
  // A real agent spreads the first runs of its checks.
  clock.after(1_000 * random.unit(), () =>
    state.changeStatus('http', 'passing', 'HTTP GET http://127.0.0.1:8080/: 200 OK Output: ', 'check'),
  );

  const isConnected = () => link.status().used !== null;
  return {
    isConnected,
    isInSync: () =>
      isConnected() && journal.length === 0 && (sync.status().comparedAtWallMs ?? -1) >= connectedWallMs,
    setStatus: (check, status) => state.changeStatus(check, status, outputOf(status), 'ttl'),
  };
}

function register(state: LocalState, serviceNames: readonly string[]): void {
  for (const [at, name] of serviceNames.entries()) {
    const serviceId = `s${at}`;
    state.putService({
      id: serviceId,
      name,
      tags: ['v1'],
      address: '',
      port: 8_080 + at,
      meta: {},
      taggedAddresses: {},
      weights: { passing: 1, warning: 1 },
      enableTagOverride: false,
      kind: '',
    });
    for (const id of checkIds.filter((each) => serviceOf(each) === at)) {
      const [type, status] = id === 'http' ? (['http', 'pending'] as const) : (['ttl', 'passing'] as const);
      state.putCheck({ id, name: id, notes: '', status, output: '', serviceId, type, definition: {} });
    }
  }
}
