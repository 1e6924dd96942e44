/** The node states in a push/pull message (memberlist: `sendLocalState`, `mergeRemoteState`). */
import type { PushNodeState, PushPull } from '../../../proto/gossip/messages.ts';
import type { MemberUpdates } from '../detector/member-updates.ts';
import type { GossipCore } from '../gossip-core.ts';
import { isCompatible } from '../members/protocol-versions.ts';
import { everything, type StateScope } from '../serf/push-pull-state.ts';
import type { Serf } from '../serf/serf.ts';

export interface NodeStatesOptions extends GossipCore {
  readonly memberUpdates: MemberUpdates;
  readonly serf: Serf;
}

export class NodeStates {
  readonly #options: NodeStatesOptions;

  constructor(options: NodeStatesOptions) {
    this.#options = options;
  }

  /** `join` marks the message of a member that has just started. */
  local(join: boolean, scope: StateScope = everything): PushPull {
    const { members, serf } = this.#options;
    const nodes: PushNodeState[] = [];
    for (const number of members.order) {
      const record = members.record(number);
      if (!scope.includes(record)) continue;
      const { name, addr, port, meta, vsn } = record;
      const incarnation = members.incarnation(number);
      nodes.push({ name, addr, port, meta, incarnation, state: members.state(number), vsn });
    }
    return { type: 'pushPull', join, nodes, userState: serf.encodeState(scope) };
  }

  /** A message with this node alone. */
  own(): PushPull {
    return this.local(false, {
      includes: ({ name }) => name === this.#options.localNode.name,
      events: false,
    });
  }

  /**
   * Merges `nodes`, which are all nodes of the message or a part of them. Incompatible members are skipped. Returns null, or the
   * reason why nothing was merged: every alive member of the message is incompatible.
   */
  mergeRemote(message: PushPull, nodes: readonly PushNodeState[], skipOldEvents: boolean): string | null {
    const { counters, memberUpdates, serf } = this.#options;
    const alive = message.nodes.filter(({ state }) => state === 'alive');
    if (alive.length > 0 && !alive.some(({ vsn }) => isCompatible(vsn))) {
      counters.add('push_pulls_incompatible');
      return `member "${alive[0]!.name}" uses a protocol version that this agent does not support`;
    }
    memberUpdates.mergeState(nodes);
    serf.mergeState(message.userState, skipOldEvents);
    return null;
  }
}
