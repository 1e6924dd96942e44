/**
 * Push/pull: two members exchange their full node states over TCP. A joining member learns of all others this way, and messages
 * that gossip has missed are made up for. Rollcall agents compare digests first (`digest-sync.ts`).
 */
import type { PushPull, StreamMessage } from '../../../proto/gossip/messages.ts';
import type { Endpoint, Timer } from '../../../proto/host.ts';
import { pushPullIntervalMs } from '../formulas.ts';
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

export class PushPulls {
  readonly #options: PushPullsOptions;
  #timer: Timer | null = null;

  constructor(options: PushPullsOptions) {
    this.#options = options;
  }

  start(): void {
    const { config, random, timers } = this.#options;
    if (config.pushPullIntervalMs === 0) return;
    this.#timer = timers.after(random.unit() * config.pushPullIntervalMs, this.#onTick);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** `join` when this node has just started. `onDone` gets null, or the reason of the failure. */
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

  /** The reply is made before the request is merged, so it has only what this node knew itself. */
  serve(request: PushPull): StreamMessage {
    const { counters, nodeStates } = this.#options;
    counters.add('push_pulls_served');
    const reply = nodeStates.local(request.join);
    nodeStates.mergeRemote(request, request.nodes, false);
    return reply;
  }

  #onResponse(
    from: Endpoint,
    response: PushPull,
    join: boolean,
    onDone: (failure: string | null) => void,
  ): void {
    const { localNode, nameCheck, nodeStates } = this.#options;
    // Every member lists itself, so a response with only this node in it comes from this node.
    const isSelf = response.nodes.every(
      (node) => node.name === localNode.name && localNode.record.sameAddress(node),
    );
    if (join && isSelf) {
      onDone('this is the address of this agent itself');
      return;
    }
    nameCheck.check(from, response.nodes, (nodes, error) => {
      onDone(error ?? nodeStates.mergeRemote(response, nodes, join));
    });
  }

  readonly #onTick = (): void => {
    const { config, digestSync, localNode, members, peers, timers } = this.#options;
    const intervalMs = pushPullIntervalMs(config.pushPullIntervalMs, members.count);
    this.#timer = timers.after(intervalMs, this.#onTick);
    const isCandidate = (other: number) => other !== localNode.number && members.state(other) === 'alive';
    const [number] = members.pickRandom(1, isCandidate);
    if (number === undefined) return;
    const member = members.record(number);
    const exchange = () => this.exchange(member.endpoint, false, () => {});
    if (peers.isRollcallAgent(member.name)) digestSync.compare(member, exchange);
    else exchange();
  };
}
