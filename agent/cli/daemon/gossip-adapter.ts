/** The gossip members in the form that the server needs. Empty until gossip starts: the server listens before that. */

import type { Random } from '../../../proto/host.ts';
import { isReachable, type MemberReport } from '../../../proto/schema/member-report.ts';
import type { GossipChange, GossipMember, GossipView } from '../../../server/gossip-view.ts';
import type { Member, Membership } from '../../gossip/membership.ts';
import { queryMembers } from '../../gossip-events/member-reports.ts';
import { decodeStallEvent } from '../../gossip-events/stall-event.ts';
import { serverAddressFromTags } from '../../gossip-runtime/member-tags.ts';

export class DeferredGossipView implements GossipView {
  readonly #random: Pick<Random, 'unit'>;
  #membership: Membership | null = null;
  readonly #listeners = new Set<(change: GossipChange) => void>();
  readonly #stallListeners = new Set<(node: string) => void>();

  constructor(random: Pick<Random, 'unit'>) {
    this.#random = random;
  }

  attach(membership: Membership): void {
    this.#membership = membership;
    membership.onChange(({ member, evidence }) => {
      for (const listener of this.#listeners) listener({ member: seen(member), evidence });
    });
    membership.onUserEvent((event) => {
      const stall = decodeStallEvent(event);
      if (stall?.kind === 'stalled') for (const listener of this.#stallListeners) listener(stall.node);
    });
  }

  members(): readonly GossipMember[] {
    return this.#membership?.members().map(seen) ?? [];
  }

  member(name: string): GossipMember | undefined {
    const member = this.#membership?.member(name);
    return member === undefined ? undefined : seen(member);
  }

  async ask(names: readonly string[]): Promise<readonly MemberReport[]> {
    return this.#membership === null ? [] : await queryMembers(this.#membership, this.#random, names);
  }

  onChange(listener: (change: GossipChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onStallHint(listener: (node: string) => void): () => void {
    this.#stallListeners.add(listener);
    return () => this.#stallListeners.delete(listener);
  }
}

function seen(member: Member): GossipMember {
  const { name, tags, address, state, incarnation, sinceMs } = member;
  return {
    name,
    id: tags.id ?? '',
    isRollcall: tags.rc_gossip !== undefined,
    copyOf: tags.rc_copy_of,
    host: address.host,
    datacenter: tags.dc ?? '',
    // A service manager may restart the agent before any probe has failed.
    state: tags.rc_exit !== undefined && isReachable(member) ? 'failed' : state,
    exitReason: tags.rc_exit,
    incarnation,
    sinceMs,
    server: serverAddressFromTags(member),
  };
}
