/**
 * One simulated agent: the real journal, state, anti-entropy, server link and event feed, with checks that
 * change their status at random and subscribers that resume after a restart.
 */

import { AntiEntropy } from '../../../agent/link/journal/anti-entropy.ts';
import { Journal } from '../../../agent/link/journal/journal.ts';
import { GossipServers } from '../../../agent/link/servers/gossip-servers.ts';
import type { KnownServer } from '../../../agent/link/servers/known-servers.ts';
import type { ServerLink } from '../../../agent/link/servers/server-link.ts';
import { LocalState } from '../../../agent/local/local-state.ts';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import type { SubscriberChecker } from '../checkers/subscriber.ts';
import { TransitionsChecker } from '../checkers/transitions.ts';
import type { Violations } from '../checkers/violations.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import { subscribe } from '../system/subscriber.ts';
import type { FakeGossip, FakeGossipView, FakeMember } from './network/fake-gossip.ts';
import type { RpcClient, RpcNetwork } from './network/rpc-network.ts';

export interface SimAgentPorts {
  readonly host: SimHost;
  readonly rpcNetwork: RpcNetwork;
  readonly gossip: FakeGossip;
  readonly random: SeededRandom;
  readonly violations: Violations;
  readonly subscribers: readonly SubscriberChecker[];
  /** Average time between two status changes on this agent. */
  readonly transitionEveryMs: number;
  /** Servers to connect to while gossip knows none. */
  readonly savedServers: readonly KnownServer[];
  onHalt(agent: SimAgent, error: unknown): void;
}

const checks = 3;
const statuses = ['passing', 'warning', 'critical'] as const;

interface Running {
  readonly process: VirtualProcess;
  journal: Journal | null;
  state: LocalState | null;
  sync: AntiEntropy | null;
}

export class SimAgent implements FakeMember {
  readonly id: string;
  readonly host: SimHost;
  readonly server = null;
  readonly transitions: TransitionsChecker;
  readonly #ports: SimAgentPorts;
  /** Checks after each journal record, in place of the file that a real agent writes. */
  readonly #checksByRevision: (readonly OwnCheck[])[] = [[]];
  #running: Running | null = null;
  #isChanging = true;
  #marks = 0;

  constructor(id: string, ports: SimAgentPorts) {
    this.id = id;
    this.host = ports.host;
    this.#ports = ports;
    this.transitions = new TransitionsChecker(ports.violations, ports.host.name);
  }

  get name(): string {
    return this.host.name;
  }

  /** Number of journal records that the servers have not acknowledged; null while the journal is not open. */
  get unacknowledged(): number | null {
    return this.host.up ? (this.#running?.journal?.length ?? null) : null;
  }

  get subscribers(): readonly SubscriberChecker[] {
    return this.#ports.subscribers;
  }

  ownChecks(): readonly OwnCheck[] {
    return this.#running?.state?.ownChecks() ?? [];
  }

  start(): void {
    const process = this.#ports.host.boot();
    const running: Running = { process, journal: null, state: null, sync: null };
    this.#running = running;
    this.#run(running).catch((error: unknown) => {
      if (!process.stopped) this.#ports.onHalt(this, error);
    });
  }

  /** No check changes its status any more. */
  stopTransitions(): void {
    this.#isChanging = false;
  }

  logged(event: HealthEvent): void {
    this.transitions.logged(event);
  }

  async #run(running: Running): Promise<void> {
    const { host, gossip, random } = this.#ports;
    const { process } = running;
    const own = random.fork(`process ${host.starts}`);
    const view = gossip.listen(this);
    const servers = this.#servers(process, view, own);
    const { link } = servers;
    const ports = { disk: host.disk.ofProcess(), clock: process, random: own };
    const journal = await Journal.open(ports, 'journal', { segmentBytes: 4_096 });
    this.transitions.reopened(journal.lastRevision);
    this.#checksByRevision.length = journal.lastRevision + 1;
    const state = new LocalState(
      { wallMs: () => process.wallMs(), record: (draft) => void journal.append(draft) },
      { services: [], checks: this.#checksByRevision.at(-1)! },
    );
    Object.assign(running, { journal, state, sync: this.#sync(process, own, link, journal, state) });
    for (let number = 0; number < checks; number++) {
      state.putCheck(checkOf(number));
      this.#checksByRevision[journal.lastRevision] = state.ownChecks();
    }
    view.onChange(() => servers.serversChanged());
    link.connectNow();
    running.sync!.start();
    this.#changeStatuses(running, own);
    const subscriptions = this.#ports.subscribers.map((subscriber) =>
      subscribe({
        clock: process,
        random: own,
        source: () => ({ rpc: link, signal: new AbortController().signal }),
        position: () => subscriber.at,
        receive: (record) => subscriber.receive(record),
        stopped: () => process.stopped,
      }),
    );
    await Promise.all(subscriptions);
  }

  #servers(process: VirtualProcess, view: FakeGossipView, random: SeededRandom): GossipServers {
    const { host, rpcNetwork, savedServers } = this.#ports;
    const peer = { nodeId: this.id, node: host.name, kind: 'agent', clusterId: '' } as const;
    const client: RpcClient = { host, site: host.site, process, peer: () => peer };
    return new GossipServers({
      clock: process,
      random,
      connect: (address, signal) => rpcNetwork.dial(client, address, signal),
      servers: () =>
        view.members().flatMap((member) => {
          if (member.server === null || !isReachable(member)) return [];
          return [{ nodeId: member.id, name: member.name, address: member.server.rpc }];
        }),
      savedServers: () => savedServers,
    });
  }

  #sync(
    process: VirtualProcess,
    random: SeededRandom,
    link: ServerLink,
    journal: Journal,
    state: LocalState,
  ): AntiEntropy {
    const identity = {
      node: this.name,
      nodeId: this.id,
      address: this.host.site,
      datacenter: 'dc1',
      taggedAddresses: {},
      meta: {},
    };
    return new AntiEntropy({
      clock: process,
      random,
      rpc: link,
      journal,
      state,
      identity,
      onConnected: (subscriber) => link.onConnected(subscriber),
      logger: { debug() {}, info() {}, warn() {}, error() {} },
    });
  }

  #changeStatuses(running: Running, random: SeededRandom): void {
    const { transitionEveryMs } = this.#ports;
    running.process.after(random.between(0, 2 * transitionEveryMs), () => {
      const { state, journal } = running;
      if (state === null || journal === null || !this.#isChanging) return;
      const check = random.pick(state.ownChecks());
      const status = random.pick(statuses.filter((other) => other !== check.status));
      this.#marks += 1;
      const mark = `${this.name} transition ${this.#marks}`;
      this.transitions.observed(journal.lastRevision + 1, mark);
      state.changeStatus(check.id, status, mark, 'check');
      this.#checksByRevision[journal.lastRevision] = state.ownChecks();
      this.#changeStatuses(running, random);
    });
  }
}

function checkOf(number: number): OwnCheck {
  return {
    id: `check-${number}`,
    name: `check ${number}`,
    notes: '',
    status: 'passing',
    output: '',
    serviceId: '',
    type: 'http',
    definition: {},
  };
}
