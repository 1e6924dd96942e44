/**
 * Presents the gossip members in the form that the server needs. The server starts listening before gossip
 * starts, so the view is empty until `attach` is called.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Observation } from '../../../proto/rpc/rpc.ts';
import type { Endpoint, Random } from '../../../proto/runtime/host.ts';
import { isReachable, type PingResult } from '../../../proto/schema/member-report.ts';
import type { CheckHint, GossipChange, GossipMember, GossipView } from '../../../server/gossip-view.ts';
import type { Member } from '../../gossip/core/membership.ts';
import { checkEventName, decodeCheckEvent } from '../../gossip/events/check-event.ts';
import { queryMembers } from '../../gossip/events/member-reports.ts';
import { decodeStallEvent } from '../../gossip/events/stall-event.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import { serverAddressFromTags } from '../../gossip/runtime/member-tags.ts';

export class DeferredGossipView implements GossipView {
  readonly #random: Pick<Random, 'unit'>;
  #membership: GossipMembership | null = null;
  readonly #listeners = new Set<(change: GossipChange) => void>();
  readonly #stallListeners = new Set<(node: string) => void>();
  /** The latest check change that each member has announced by gossip, keyed by member name. */
  readonly #checkHints = new Map<string, CheckHint>();
  /** Cache of the converted member list, which the leader asks for many times a second. */
  #list: { readonly from: readonly Member[]; readonly list: readonly GossipMember[] } | null = null;

  constructor(random: Pick<Random, 'unit'>) {
    this.#random = random;
  }

  attach(membership: GossipMembership): void {
    this.#membership = membership;
    membership.onChange(({ kind, member, evidence }) => {
      if (kind === 'reaped') this.#checkHints.delete(member.name);
      for (const listener of this.#listeners) listener({ member: seen(member), evidence });
    });
    membership.onSuspect((member) => {
      for (const listener of this.#listeners) listener({ member: seen(member), evidence: null });
    });
    membership.onUserEvent((event) => {
      const change = event.name === checkEventName ? decodeCheckEvent(event.payload) : undefined;
      if (change !== undefined && membership.member(change.node) !== undefined) {
        this.#checkHints.set(change.node, { check: change.check, to: change.to });
        this.#list = null;
      }
      const stall = decodeStallEvent(event);
      if (stall?.kind === 'stalled') for (const listener of this.#stallListeners) listener(stall.node);
    });
  }

  members(): readonly GossipMember[] {
    const members = this.#membership?.members() ?? [];
    if (this.#list?.from !== members) {
      const list = members.map((member) => seen(member, this.#checkHints.get(member.name)));
      this.#list = { from: members, list };
    }
    return this.#list.list;
  }

  member(name: string): GossipMember | undefined {
    const member = this.#membership?.member(name);
    return member === undefined ? undefined : seen(member);
  }

  async ask(names: readonly string[]): Promise<readonly Observation[]> {
    return this.#membership === null ? [] : await queryMembers(this.#membership, this.#random, names);
  }

  async ping(name: string, address: Endpoint): Promise<PingResult> {
    if (this.#membership === null) throw new ExpectedError('BUSY', 'gossip has not started yet');
    return this.#membership.ping(name, address);
  }

  async join(address: Endpoint): Promise<void> {
    await this.#membership?.join([formatAddress(address)]);
  }

  probe(name: string): void {
    // Errors are ignored, because the call fails only while the agent is stopping.
    this.#membership?.probe(name).catch(() => {});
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

function seen(member: Member, checkHint?: CheckHint): GossipMember {
  const { name, tags, address, state, incarnation, sinceWallMs } = member;
  // An agent that exits with an error announces that in the gossip tag `rc_exit`. Treat such a member as
  // failed at once. Otherwise its service manager may restart it before any probe has failed, and nobody
  // would notice.
  const isExiting = tags.rc_exit !== undefined && isReachable(member);
  return {
    name,
    id: tags.id ?? '',
    isRollcall: tags.rc_gossip !== undefined,
    copyOf: tags.rc_copy_of,
    host: address.host,
    port: address.port,
    datacenter: tags.dc ?? '',
    state: isExiting ? 'failed' : state,
    exitReason: tags.rc_exit,
    checkHint,
    incarnation,
    // Gossip does not record when tags change, so the exit counts as happening now.
    sinceWallMs: isExiting ? Number.MAX_SAFE_INTEGER : sinceWallMs,
    server: serverAddressFromTags(member),
  };
}
