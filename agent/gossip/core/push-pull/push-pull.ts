/**
 * Push/pull: two members exchange their full node states over TCP. This is how a joining member learns of all
 * other members, and how members catch up on gossip that they have missed. Rollcall agents compare digests
 * first (`digest-sync.ts`).
 */
import type { PushPull, StreamMessage } from '../../../../proto/gossip/messages.ts';
import type { Endpoint, Timer } from '../../../../proto/runtime/host.ts';
import { extraPushPullDelayMs, pushPullIntervalMs } from '../formulas.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { DigestSync } from './digest-sync.ts';
import type { NameConflictCheck } from './name-check.ts';
import type { NodeStates } from './node-states.ts';
import type { RollcallPeers } from './rollcall-peers.ts';

export interface PushPullsOptions extends GossipCore {
  readonly nodeStates: NodeStates;
  readonly nameCheck: NameConflictCheck;
  readonly peers: RollcallPeers;
  readonly digestSync: DigestSync;
}

/** Number of servers, and separately of client agents, that a leaving node notifies over TCP. */
const leaveTargets = 5;

export class PushPulls {
  readonly #options: PushPullsOptions;
  #extraTimer: Timer | null = null;

  constructor(options: PushPullsOptions) {
    this.#options = options;
  }

  start(): void {
    const { config, random, timers } = this.#options;
    if (config.pushPullIntervalMs === 0) return;
    timers.after(random.unit() * config.pushPullIntervalMs, this.#onTick);
  }

  /**
   * Does a push/pull with one address. `join` marks it as part of a join. `onDone` receives null on success,
   * or the reason for the failure.
   */
  exchange(to: Endpoint, join: boolean, onDone: (failure: string | null) => void): void {
    const { config, counters, nodeStates, streamRequests } = this.#options;
    counters.add('push_pulls');
    streamRequests.request(to, nodeStates.local(join), config.streamTimeoutMs, (response) => {
      if (response.message === undefined) {
        counters.add('push_pulls_failed');
        onDone(response.detail);
      } else if (response.message.type !== 'pushPull') onDone('unexpected response');
      else this.#onResponse(to, response.message, join, onDone);
    });
  }

  /**
   * Tells some rollcall agents over TCP that this node has left. Where UDP is blocked, its shutdown would
   * otherwise look like a failure.
   */
  pushLeave(): void {
    const { config, members, nodeStates, streamRequests } = this.#options;
    const agents = [...members.order]
      .filter((number) => members.isReachable(number))
      .map((number) => members.record(number))
      .filter(({ tags }) => tags.has(config.rollcallTag));
    const message = nodeStates.own();
    // Notify client agents as well as servers, because all servers may be down.
    for (const isServer of [true, false]) {
      const targets = agents.filter(({ tags }) => tags.has(config.serverTag) === isServer);
      for (const { endpoint } of targets.slice(0, leaveTargets))
        streamRequests.request(endpoint, message, config.leavePropagateMs, () => {});
    }
  }

  /**
   * Answers a push/pull request. The reply is built before the request is merged, so it only contains what
   * this node knew before.
   */
  serve(request: PushPull): StreamMessage {
    const { counters, nodeStates } = this.#options;
    counters.add('push_pulls_served');
    const isLeave = request.nodes.length === 1 && request.nodes[0]!.state === 'left';
    const reply = isLeave ? nodeStates.own() : nodeStates.local(request.join);
    nodeStates.mergeRemote(request, request.nodes, false);
    return reply;
  }

  /**
   * Schedules an extra push/pull, because gossip has failed to bring some members, and more may be missing.
   * That happens when members join faster than packets can carry their alive messages. The extra push/pulls
   * end with the first that brings no member.
   */
  onMissedMembers(): void {
    if (this.#extraTimer === null) this.#scheduleExtra();
  }

  #onResponse(
    from: Endpoint,
    response: PushPull,
    join: boolean,
    onDone: (failure: string | null) => void,
  ): void {
    const { localNode, nameCheck, nodeStates } = this.#options;
    // Every member lists itself, so a response that contains only this node must have come from this node.
    const isSelf = response.nodes.every(
      (node) => node.name === localNode.name && localNode.record.sameAddress(node),
    );
    if (join && isSelf) {
      onDone('this is the address of this agent itself');
      return;
    }
    nameCheck.check(from, response.nodes, (nodes, error) => {
      const failure = error ?? nodeStates.mergeRemote(response, nodes, join);
      // Members that join at the same time often miss each other, because each broadcast only goes to the
      // members that its sender knows so far.
      if (join && failure === null) this.#scheduleExtra();
      onDone(failure);
    });
  }

  #scheduleExtra(): void {
    const { config, members, random, timers } = this.#options;
    if (config.pushPullIntervalMs === 0) return;
    this.#extraTimer?.cancel();
    const delayMs = extraPushPullDelayMs(config.pushPullIntervalMs, members.count) * (1 + random.unit());
    this.#extraTimer = timers.after(delayMs, () => {
      this.#extraTimer = null;
      this.#syncWithRandomMember();
    });
  }

  #intervalMs(): number {
    const { config, members } = this.#options;
    return pushPullIntervalMs(config.pushPullIntervalMs, members.count);
  }

  readonly #onTick = (): void => {
    this.#options.timers.after(this.#intervalMs(), this.#onTick);
    this.#syncWithRandomMember();
  };

  #syncWithRandomMember(): void {
    const { digestSync, localNode, members, peers } = this.#options;
    const isCandidate = (other: number) => other !== localNode.number && members.state(other) === 'alive';
    const [number] = members.pickRandom(1, isCandidate);
    if (number === undefined) return;
    const member = members.record(number);
    const exchange = () => this.exchange(member.endpoint, false, () => {});
    if (peers.isRollcallAgent(member.name)) digestSync.compare(member, exchange);
    else exchange();
  }
}
