/**
 * Detects two running agents with the same node id, which happens after a data directory or a virtual machine
 * was copied. Only two agents that run at the same time count, so a reboot, a new address or a disk in new
 * hardware is not mistaken for a copy.
 *
 *     agent ──claim: node id, running for 3 s──▶ server ──▶ all other agents with this node id
 *           ◀────────── the agent that keeps the id, or null ────────────┘
 *
 * The agent that has been running longer keeps the id, but a server that has started Raft always keeps it. If
 * both are such servers, because one was paused while the other started, the id stays with the server that
 * the other servers are connected to.
 */

import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { connectRpc, type RpcHost } from '../../../proto/rpc/client.ts';
import type { NodeIdClaim, NodeIdHolder, Rpc } from '../../../proto/rpc/rpc.ts';
import { atEnd } from '../../../proto/runtime/closing.ts';
import type { Clock, Endpoint, Random, Timer } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';

/**
 * Timeout for asking all servers together, so that unreachable servers do not delay the agent's start for
 * long.
 */
const askTimeoutMs = 2_000;
/**
 * The timeout of a remote agent. The servers wait several seconds for a connection of this host that is lost
 * but still open.
 */
const remoteAskTimeoutMs = 10_000;
/** Time between two attempts of a starting server to have the other servers confirm its node id. */
const confirmIntervalMs = 500;
const ownClaimsMax = 100;
/**
 * Delay with which `askSoon` checks for another agent with this node id. The delay lets several triggers
 * share one check.
 */
const soonMs = 200;
/**
 * Difference in start time below which two agents with the same node id count as started together. Their
 * random instance ids then decide which agent keeps the node id, instead of their running times. If the
 * message that carries an agent's running time is in transit for longer than this, both agents may give up
 * the id. That is harmless for client agents, but a server would lose its Raft vote, so servers use a larger
 * value.
 */
const sameStartMs = { client: 100, server: 1_000 };

export interface NodeIdCheckPorts {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Opens the short-lived RPC connections on which this agent asks servers whether another agent has its node
   * id.
   */
  readonly rpcHost: RpcHost;
  readonly nodeId: string;
  /** Whether this agent is a server. Default: false. */
  readonly isServer?: boolean;
  /** Whether this is a remote agent. Default: false. */
  readonly isRemote?: boolean;
  /** Name and advertised host of this agent. */
  readonly node: string;
  readonly address: string;
  /**
   * Called once when another agent has the same node id and has the right to keep it, so that this agent must
   * give up the id.
   */
  onInUse(holder: NodeIdHolder): void;
  /**
   * Called when another agent has started with a copy of this agent's node id, and that other agent must give
   * up the id. It is called once per copy.
   */
  onCopy(copy: NodeIdClaim): void;
  /** Called when a server has refused this agent's certificate with NODE_REMOVED. */
  onRemoved?(error: Error): void;
}

export class NodeIdCheck {
  readonly #ports: NodeIdCheckPorts;
  readonly #instance: string;
  readonly #startedMs: number;
  readonly #stop = new AbortController();
  /**
   * The process uptimes that this agent has put in its latest claims to its node id. By these values the
   * agent recognizes its own claim when a server forwards the claim back, sometimes late. The instance id is
   * not enough for that, because a copied virtual machine has the same instance id.
   */
  readonly #ownClaims: number[] = [];
  /** The claim of this agent that waits for its answer. */
  #pending: NodeIdClaim | null = null;
  #confirmed = false;
  /** Whether `confirm` has had to wait for other servers. */
  hasWaited = false;
  /**
   * Instance id (a random id per process) of the agent that was last reported to `onCopy` for having this
   * node id.
   */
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
   * Calls `ask` at intervals to look for another agent with this node id. Looking once at startup is not
   * enough, because two copies may have started while no server was reachable, or while the id's owner was
   * suspended.
   */
  repeat(ask: () => Promise<unknown>, intervalMs: () => number): void {
    this.#repeating = { ask, intervalMs };
    this.#askIn(intervalMs());
  }

  /** Whether another agent has the same node id and has the right to keep it. */
  get isInUse(): boolean {
    return this.#holder !== null;
  }

  /**
   * Looks for another agent with this node id shortly, instead of at the next interval. Call it when another
   * agent seems to have the id.
   */
  askSoon(): void {
    if (this.#isSoon) return;
    this.#askIn(soonMs);
    this.#isSoon = this.#next !== null;
  }

  /**
   * Answers a message in which another agent claims a node id. In the answer, `holder` names this agent if it
   * has the same id and the right to keep it, and is null otherwise. If the forwarding server could not
   * verify the claim, it is answered but not reported to `onCopy`.
   */
  answer(claim: NodeIdClaim, isVerified = true): { holder: NodeIdHolder | null } {
    const own = this.#claim();
    const isOwnClaim = claim.instance === own.instance && this.#ownClaims.includes(claim.runningMs);
    if (claim.nodeId !== own.nodeId || isOwnClaim || this.#holder !== null) return { holder: null };
    const { isServer, isRemote } = this.#ports;
    const holder = { node: own.node, address: own.address };
    // A client agent never gives up its node id for a claim that the server could not verify. A server must
    // still compare running times in case it started together with its copy, because servers send their
    // claims without a token.
    if (!isVerified && !isServer) return { holder };
    // The claim of a remote agent can be in transit for seconds. If two claims cross, both agents therefore
    // compare the same two claims, so that they cannot both give up.
    const keepsId = isRemote
      ? isOlder(this.#pending ?? own, claim, Number.MIN_VALUE)
      : isOlder(own, claim, sameStartMs[isServer ? 'server' : 'client']);
    if (this.#confirmed || keepsId) {
      // A claim to this node id that was made before this process started may be a delayed message from the
      // previous agent process on this host. Do not report that claim as a second host with the same id.
      const isFromBeforeStart = claim.atWallMs < own.atWallMs - own.runningMs;
      if (isFromBeforeStart) return { holder };
      // Report each copy only once. The copy asks several servers, and each of them forwards the claim here.
      if (isVerified && claim.instance !== this.#lastCopy) this.#ports.onCopy(claim);
      this.#lastCopy = claim.instance;
      return { holder };
    }
    // The other agent has run longer, but its process may have ended since it sent its claim. So do not give
    // up the
    // node id yet. Send this agent's own claim instead, which the other agent will answer if it is still running.
    this.askSoon();
    return { holder: null };
  }

  /**
   * Asks one server whether another agent has this node id. The server passes the question on to the other
   * servers. Returns false if the server did not respond in time. Rejects with NODE_ID_IN_USE if another
   * agent has the right to keep the id.
   */
  async ask(server: Pick<Rpc, 'call'>): Promise<boolean> {
    const claim = this.#claim();
    this.#ownClaims.push(claim.runningMs);
    if (this.#ownClaims.length > ownClaimsMax) this.#ownClaims.shift();
    const timeoutMs = this.#ports.isRemote ? remoteAskTimeoutMs : askTimeoutMs;
    this.#pending = claim;
    try {
      const params = { claim, isVerified: false };
      const { holder } = await server.call('node.claim', params, { timeoutMs });
      // Ignore a late answer and ask again. The request contains this agent's running time, so a request that
      // was delayed, for example while waiting for a connection, can make this agent seem younger than its
      // copy.
      if (holder !== null && this.#claim().runningMs - claim.runningMs > timeoutMs) {
        this.askSoon();
        return false;
      }
      if (holder !== null) this.#giveUp(holder);
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    } finally {
      if (this.#pending === claim) this.#pending = null;
    }
    if (this.#holder !== null) throw inUse(this.#holder);
    return true;
  }

  /**
   * Asks the servers at these addresses in parallel whether another agent has this node id, and resolves with
   * the number of other servers that responded. It resolves once `enough` have responded, all have been
   * tried, or 2 s have passed. Rejects with NODE_ID_IN_USE.
   */
  async askServers(addresses: readonly Endpoint[], enough = Number.POSITIVE_INFINITY): Promise<number> {
    // If this server already runs Raft, it first asks only servers with a different node id. If two running
    // servers with the same id asked each other, both would give up the id.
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
   * Resolves when at least `others` other servers have confirmed that no other process uses this node id. A
   * server calls it before starting Raft. Waiting costs nothing, because fewer servers could not elect a
   * leader anyway. Rejects with NODE_ID_IN_USE or STOPPING.
   */
  async confirm(others: number, addresses: () => readonly Endpoint[], onWait: () => void): Promise<void> {
    while (!this.#confirmed) {
      if (this.#stop.signal.aborted) throw new ExpectedError('STOPPING');
      if ((await this.askServers(addresses())) >= others) this.#confirmed = true;
      else {
        this.hasWaited = true;
        onWait();
        await sleep(this.#ports.clock, confirmIntervalMs, this.#stop.signal);
      }
    }
  }

  /**
   * Asks the server at one address whether another agent has this node id. Returns true if the server
   * responded, and false if there was no response or that server has this agent's node id itself.
   */
  async #askAt(address: Endpoint, skipOwnId: boolean, signal: AbortSignal): Promise<boolean> {
    try {
      const connection = await connectRpc(address, this.#ports.rpcHost, { signal });
      using _ = atEnd(() => connection.close());
      const hasOwnId = connection.peer.nodeId === this.#ports.nodeId;
      if (hasOwnId && skipOwnId) return false;
      return (await this.ask(connection)) && !hasOwnId;
    } catch (error) {
      if (!isExpected(error) || error.code === 'NODE_ID_IN_USE') throw error;
      if (error.code === 'NODE_REMOVED') this.#ports.onRemoved?.(error);
      return false;
    }
  }

  /**
   * Ends an agent that was refused as a copy in an earlier run, and throws NODE_ID_IN_USE. Ask the servers
   * first, because the original warns about the copy only for as long as it gets such claims.
   */
  refuseCopy(): never {
    const holder = { node: this.#ports.node, address: 'another host', hasOtherId: true };
    this.#giveUp(holder);
    throw inUse(holder);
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
        // Expected errors need no handling here. NODE_ID_IN_USE was already reported through `onInUse`.
        if (!isExpected(error)) throw error;
      });
    });
  }
}

/** Creates the NODE_ID_IN_USE error, with the `NodeIdHolder` as its `data`. */
export function inUse(holder: NodeIdHolder): ExpectedError {
  const text = `the node id of this agent is in use by the agent ${holder.node} (${holder.address})`;
  return new ExpectedError('NODE_ID_IN_USE', text, { data: holder });
}

function isOlder(own: NodeIdClaim, other: NodeIdClaim, toleranceMs: number): boolean {
  const olderMs = own.runningMs - other.runningMs;
  return Math.abs(olderMs) >= toleranceMs ? olderMs > 0 : own.instance <= other.instance;
}
