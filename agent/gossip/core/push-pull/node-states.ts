/** The node states in a push/pull message (memberlist: `sendLocalState`, `mergeRemoteState`). */
import type { PushNodeState, PushPull } from '../../../../proto/gossip/messages.ts';
import type { MemberUpdates } from '../detector/member-updates.ts';
import type { GossipCore } from '../gossip-core.ts';
import { isCompatible } from '../members/protocol-versions.ts';
import { everything, type StateScope } from '../serf/push-pull-state.ts';
import type { Serf } from '../serf/serf.ts';

export interface NodeStatesOptions extends GossipCore {
  readonly memberUpdates: MemberUpdates;
  readonly serf: Serf;
  /** Called when a push/pull that is not part of a join has brought members that this node did not know. */
  readonly onMissedMembers: () => void;
}

export class NodeStates {
  readonly #options: NodeStatesOptions;

  constructor(options: NodeStatesOptions) {
    this.#options = options;
  }

  /** Builds a push/pull message from the local member table. `join` marks the message as part of a join. */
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

  /** Builds a push/pull message that contains only this node. */
  own(): PushPull {
    return this.local(false, {
      includes: ({ name }) => name === this.#options.localNode.name,
      events: false,
    });
  }

  /**
   * Merges `nodes`, which are all or some of the message's nodes, and skips incompatible members. Returns
   * null on success. If every alive member in the message is incompatible, it merges nothing and returns an
   * error text.
   */
  mergeRemote(message: PushPull, nodes: readonly PushNodeState[], skipOldEvents: boolean): string | null {
    const { counters, members, memberUpdates, onMissedMembers, serf } = this.#options;
    const alive = message.nodes.filter(({ state }) => state === 'alive');
    if (alive.length > 0 && !alive.some(({ vsn }) => isCompatible(vsn))) {
      counters.add('push_pulls_incompatible');
      return `member "${alive[0]!.name}" uses a protocol version that this agent does not support`;
    }
    const knownBefore = members.count;
    memberUpdates.mergeState(nodes);
    if (!message.join && members.count > knownBefore) onMissedMembers();
    serf.mergeState(message.userState, skipOldEvents);
    return null;
  }
}
