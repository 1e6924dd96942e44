/**
 * Detects two running agents with the same node id, which happens after a data directory or a virtual machine was copied.
 * Both must be running, so a reboot, a new address or a disk in new hardware is not mistaken for a copy.
 *
 *     agent ──claim: node id, running for 3 s──▶ server ──▶ all other agents with this node id
 *           ◀────────── the agent that keeps the id, or null ────────────┘
 *
 * The agent that has been running longer keeps the id. A server that has started Raft keeps it too. Of two such servers (one was
 * paused while the other started), it is the one that the other servers are connected to.
 */
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Clock, Endpoint, Random, Timer } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import { connectRpc, type RpcHost } from '../../proto/rpc/client.ts';
import type { NodeIdClaim, NodeIdHolder, Rpc } from '../../proto/rpc.ts';

/** Time for all servers together, so that unreachable servers do not delay the start. */
const askTimeoutMs = 2_000;
/** Time between two attempts of `confirm`. */
const confirmIntervalMs = 500;
const ownClaimsMax = 100;
/** Delay that combines several reports into one attempt. */
const soonMs = 200;
/**
 * Agents that started within this time of each other compare their random instance ids instead. If claims take longer,
 * both may give up the id. That is harmless for client agents, but a server would lose its vote.
 */
const sameStartMs = { client: 100, server: 1_000 };

export interface NodeIdCheckPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** For connections that are closed after the response. */
  readonly rpcHost: RpcHost;
  readonly nodeId: string;
  /** Default: false. */
  readonly isServer?: boolean;
  /** Name and advertised host of this agent. */
  readonly node: string;
  readonly address: string;
  /** Another agent keeps the node id. Called once. */
  onInUse(holder: NodeIdHolder): void;
  /** An agent with a copy of the node id was started and gives it up. Called once for each. */
  onCopy(copy: NodeIdClaim): void;
  /** A server has refused the certificate of this agent with NODE_REMOVED. */
  onRemoved?(error: Error): void;
}

export class NodeIdCheck {
  readonly #ports: NodeIdCheckPorts;
  readonly #instance: string;
  readonly #startedMs: number;
  readonly #stop = new AbortController();
  /**
   * `runningMs` of the latest claims of this process, because servers may send them back, sometimes late. A copied virtual
   * machine has the same instance id, but its claims have other times.
   */
  readonly #ownClaims: number[] = [];
  #confirmed = false;
  /** Instance of the copy that was reported last. */
  #lastCopy = '';
  #holder: NodeIdHolder | null = null;
  #repeating: { readonly ask: () => Promise<unknown>; readonly intervalMs: () => number } | null = null;
  #next: Timer | null = null;
  #isSoon = false;

  constructor(ports: NodeIdCheckPorts) {
    this.#ports = ports;
    this.#instance = Buffer.from(ports.random.bytes(16)).toString('hex');
    this.#startedMs = ports.clock.nowMs();
  }

  stop(): void {
    this.#stop.abort();
    this.#next?.cancel();
  }

  /**
   * Repeats the check: two copies may have started while no server was reachable, or the owner of the id may have been
   * suspended.
   */
  repeat(ask: () => Promise<unknown>, intervalMs: () => number): void {
    this.#repeating = { ask, intervalMs };
    this.#askIn(intervalMs());
  }

  /** Whether another agent keeps this node id. */
  get isInUse(): boolean {
    return this.#holder !== null;
  }

  /** Call this when another agent seems to have the node id. */
  askSoon(): void {
    if (this.#isSoon) return;
    this.#askIn(soonMs);
    this.#isSoon = this.#next !== null;
  }

  /**
   * Another agent claims a node id. `holder` is this agent if it keeps the id, else null. A claim that the server could not verify is
   * answered, but not reported as a copy.
   */
  answer(claim: NodeIdClaim, isVerified = true): { holder: NodeIdHolder | null } {
    const own = this.#claim();
    const isOwnClaim = claim.instance === own.instance && this.#ownClaims.includes(claim.runningMs);
    if (claim.nodeId !== own.nodeId || isOwnClaim || this.#holder !== null) return { holder: null };
    const { isServer } = this.#ports;
    const holder = { node: own.node, address: own.address };
    // Servers need no token, so two that start at the same time compare their ages in any case.
    if (!isVerified && !isServer) return { holder };
    if (this.#confirmed || isOlder(own, claim, sameStartMs[isServer ? 'server' : 'client'])) {
      // The network may have held back a claim of the previous process on this host.
      const isFromBeforeStart = claim.atWallMs < own.atWallMs - own.runningMs;
      if (isFromBeforeStart) return { holder };
      // The other agent asks several servers, and each of them asks this one.
      if (isVerified && claim.instance !== this.#lastCopy) this.#ports.onCopy(claim);
      this.#lastCopy = claim.instance;
      return { holder };
    }
    // The claim may come from a process that has ended. If the other agent is running, it answers the claim of this one.
    this.askSoon();
    return { holder: null };
  }

  /** Asks one server, which asks the others. Rejects with NODE_ID_IN_USE. False when the server did not respond in time. */
  async ask(server: Pick<Rpc, 'call'>): Promise<boolean> {
    const claim = this.#claim();
    this.#ownClaims.push(claim.runningMs);
    if (this.#ownClaims.length > ownClaimsMax) this.#ownClaims.shift();
    try {
      const params = { claim, isVerified: false };
      const { holder } = await server.call('node.claim', params, { timeoutMs: askTimeoutMs });
      // A claim that had to wait, for example for a connection, made this agent seem younger than its copy.
      if (holder !== null && this.#claim().runningMs - claim.runningMs > askTimeoutMs) {
        this.askSoon();
        return false;
      }
      if (holder !== null) this.#giveUp(holder);
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
    if (this.#holder !== null) throw inUse(this.#holder);
    return true;
  }

  /**
   * Asks the servers at these addresses at the same time. Resolves to the number of other servers that responded, when there
   * are `enough` of them, when all have been tried, or after 2 s. Rejects with NODE_ID_IN_USE.
   */
  async askServers(addresses: readonly Endpoint[], enough = Number.POSITIVE_INFINITY): Promise<number> {
    // Two servers that run Raft with one id would both give it up if they asked each other, so the other servers are asked first.
    const responses = this.#confirmed ? await this.#askAll(addresses, enough, true) : 0;
    return responses > 0 ? responses : this.#askAll(addresses, enough, false);
  }

  async #askAll(addresses: readonly Endpoint[], enough: number, skipOwnId: boolean): Promise<number> {
    const abort = new AbortController();
    const signal = AbortSignal.any([abort.signal, this.#stop.signal]);
    let responses = 0;
    let timer: Timer | undefined;
    const timeIsUp = new Promise<void>((resolve) => {
      timer = this.#ports.clock.after(askTimeoutMs, resolve);
    });
    const hasEnough = new Promise<void>((resolve, reject) => {
      const asked = addresses.map(async (address) => {
        if (await this.#askAt(address, skipOwnId, signal)) responses += 1;
        if (responses >= enough) resolve();
      });
      Promise.all(asked).then(() => resolve(), reject);
    });
    try {
      await Promise.race([hasEnough, timeIsUp]);
      return responses;
    } finally {
      timer?.cancel();
      abort.abort();
    }
  }

  /**
   * Before a server starts Raft: resolves when `others` other servers have confirmed that no other process has its node id.
   * With fewer servers there would be no quorum to elect a leader. Rejects with NODE_ID_IN_USE or STOPPING.
   */
  async confirm(others: number, addresses: () => readonly Endpoint[], onWait: () => void): Promise<void> {
    while (!this.#confirmed) {
      if (this.#stop.signal.aborted) throw new ExpectedError('STOPPING');
      if ((await this.askServers(addresses())) >= others) this.#confirmed = true;
      else {
        onWait();
        await sleep(this.#ports.clock, confirmIntervalMs, this.#stop.signal);
      }
    }
  }

  /** True when another server responded; false for no response, or one from this process. */
  async #askAt(address: Endpoint, skipOwnId: boolean, signal: AbortSignal): Promise<boolean> {
    try {
      const connection = await connectRpc(address, this.#ports.rpcHost, { signal });
      try {
        const hasOwnId = connection.peer.nodeId === this.#ports.nodeId;
        if (hasOwnId && skipOwnId) return false;
        return (await this.ask(connection)) && !hasOwnId;
      } finally {
        void connection.close();
      }
    } catch (error) {
      if (!isExpected(error) || error.code === 'NODE_ID_IN_USE') throw error;
      if (error.code === 'NODE_REMOVED') this.#ports.onRemoved?.(error);
      return false;
    }
  }

  #giveUp(holder: NodeIdHolder): void {
    if (this.#holder !== null) return;
    this.#holder = holder;
    this.#ports.onInUse(holder);
  }

  #claim(): NodeIdClaim {
    const { clock, nodeId, node, address } = this.#ports;
    const runningMs = clock.nowMs() - this.#startedMs;
    return { nodeId, node, address, instance: this.#instance, runningMs, atWallMs: clock.wallMs() };
  }

  #askIn(delayMs: number): void {
    const { clock } = this.#ports;
    if (this.#repeating === null || this.#stop.signal.aborted) return;
    const { ask, intervalMs } = this.#repeating;
    this.#next?.cancel();
    this.#next = clock.after(delayMs, () => {
      this.#isSoon = false;
      this.#askIn(intervalMs());
      ask().catch((error: unknown) => {
        // `onInUse` has reported NODE_ID_IN_USE.
        if (!isExpected(error)) throw error;
      });
    });
  }
}

/** `data` is the `NodeIdHolder`. */
export function inUse(holder: NodeIdHolder): ExpectedError {
  const text = `the node id of this agent is in use by the agent ${holder.node} (${holder.address})`;
  return new ExpectedError('NODE_ID_IN_USE', text, { data: holder });
}

function isOlder(own: NodeIdClaim, other: NodeIdClaim, toleranceMs: number): boolean {
  const olderMs = own.runningMs - other.runningMs;
  return Math.abs(olderMs) >= toleranceMs ? olderMs > 0 : own.instance <= other.instance;
}
