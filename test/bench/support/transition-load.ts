/**
 * The agents of `transitions.ts`, all in one process. Each has the real journal, state, anti-entropy, server
 * link and RPC. Their disks are in memory, because the benchmark measures the path from the journal to the
 * subscribers.
 */

import { AntiEntropy } from '../../../agent/link/journal/anti-entropy.ts';
import { Journal } from '../../../agent/link/journal/journal.ts';
import { GossipServers } from '../../../agent/link/servers/gossip-servers.ts';
import { LocalState } from '../../../agent/local/local-state.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import { connectRpc, makeRpcHost } from '../../../proto/rpc/client.ts';
import { tcp } from '../../../proto/rpc/tcp.ts';
import { MemoryDisk } from '../../../proto/runtime/disk/memory-disk.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import { silent } from '../../server/fakes.ts';

export interface LoadOptions {
  readonly servers: readonly Endpoint[];
  readonly agents: number;
  readonly perSecond: number;
  readonly seconds: number;
}

/**
 * Messages of this process: `ready`, the number of transitions that each agent has recorded, and `delivered`.
 */
export type LoadMessage = 'ready' | 'delivered' | { readonly recorded: Readonly<Record<string, number>> };

const tickMs = 10;
const clock = hostClock();
const random = hostRandom();

class LoadAgent {
  readonly name: string;
  recorded = 0;
  readonly #journal: Journal;
  readonly #state: LocalState;

  private constructor(name: string, journal: Journal) {
    this.name = name;
    this.#journal = journal;
    const ports = { wallMs: () => clock.wallMs(), record: journal.append.bind(journal) };
    this.#state = new LocalState(ports, { services: [], checks: [] });
  }

  static async start(name: string, servers: readonly Endpoint[]): Promise<LoadAgent> {
    const journal = await Journal.open({ disk: new MemoryDisk(), clock, random }, 'journal');
    const agent = new LoadAgent(name, journal);
    agent.#state.putCheck(check);
    await agent.#sync(servers);
    return agent;
  }

  get waiting(): number {
    return this.#journal.length;
  }

  /** The output is a serial number, so that subscribers notice missing events. */
  changeStatus(): void {
    this.recorded += 1;
    const status = this.recorded % 2 === 0 ? 'passing' : 'critical';
    this.#state.changeStatus(check.id, status, String(this.recorded), 'check');
  }

  async #sync(servers: readonly Endpoint[]): Promise<void> {
    const nodeId = makeUuid(random);
    const identity = { kind: 'agent', nodeId, node: this.name, clusterId: '' } as const;
    const onBug = (error: unknown) => {
      throw error;
    };
    const host = makeRpcHost({
      clock,
      random,
      network: tcp,
      identity: () => identity,
      defer: setImmediate,
      onBug,
    });
    const link = new GossipServers({
      clock,
      random,
      connect: (address, signal) => connectRpc(address, host, { signal }),
      servers: () => servers.map((address) => ({ nodeId: '', name: address.host, address })),
      savedServers: () => [],
    }).link;
    const own = {
      node: this.name,
      nodeId,
      address: '192.0.2.1',
      datacenter: 'dc1',
      taggedAddresses: {},
      meta: {},
    };
    const sync = new AntiEntropy({
      clock,
      random,
      rpc: link,
      journal: this.#journal,
      state: this.#state,
      identity: own,
      onConnected: (listener) => link.onConnected(listener),
      logger: silent,
    });
    link.connectNow();
    sync.start();
  }
}

const check: OwnCheck = {
  ...{ id: 'c', name: 'c', notes: '', status: 'passing', output: '0', serviceId: '', type: 'ttl' },
  definition: {},
};

async function settled(agents: readonly LoadAgent[]): Promise<void> {
  while (agents.some(({ waiting }) => waiting > 0)) {
    await new Promise<void>((resolve) => clock.after(tickMs, resolve));
  }
}

process.once('message', async ({ servers, agents: count, perSecond, seconds }: LoadOptions) => {
  const send = (message: LoadMessage) => process.send!(message);
  const agents: LoadAgent[] = [];
  for (let number = 1; number <= count; number++) {
    agents.push(await LoadAgent.start(`load-${number}`, servers));
  }
  await settled(agents);
  send('ready');
  const startMs = clock.nowMs();
  let changes = 0;
  const interval = setInterval(() => {
    const due = Math.min(seconds, (clock.nowMs() - startMs) / 1_000) * perSecond;
    for (; changes < Math.floor(due); changes++) agents[changes % count]!.changeStatus();
    if (changes < Math.floor(seconds * perSecond)) return;
    clearInterval(interval);
    send({ recorded: Object.fromEntries(agents.map(({ name, recorded }) => [name, recorded])) });
    void settled(agents).then(() => send('delivered'));
  }, tickMs);
});

// End with the parent process.
process.once('disconnect', () => process.exit());
