/**
 * The Raft configuration (membership): which servers are voters and learners. Every change of the voters uses
 * joint consensus (thesis 4.3), in which majorities of both the old and the new voters must agree. This
 * allows replacing a server in a single change.
 *
 * A membership takes effect when its entry is appended, and is rolled back if the entry is truncated. Only
 * the newest membership ever has to be rolled back, because a leader appends a membership only after the
 * previous one is committed.
 */
import { assert } from '../../../proto/assert.ts';
import { decode, encode } from '../../../proto/encoding/codec.ts';
import type { Entry, Membership, ServerId } from '../../../proto/raft/raft.ts';
import type { RaftLog } from './log.ts';

/** A membership and the index of its entry. */
export interface IndexedMembership {
  readonly index: number;
  readonly membership: Membership;
}

/** The voters and learners that a membership change should result in. */
export interface MembershipTarget {
  readonly voters: readonly ServerId[];
  readonly learners: readonly ServerId[];
  readonly addresses: Readonly<Record<ServerId, string>>;
}

const emptyMembership: Membership = { voters: [], outgoing: null, learners: [], addresses: {} };

export function encodeMembership(membership: Membership): Uint8Array {
  return encode(canonical(membership));
}

/** Throws when the bytes are not a membership. */
export function decodeMembership(bytes: Uint8Array): Membership {
  const value = decode(bytes) as Partial<Membership> | null;
  assert(value !== null && typeof value === 'object', 'a membership entry holds an object');
  const { voters, outgoing, learners, addresses } = value;
  assert(isIdList(voters) && isIdList(learners), 'a membership lists voters and learners');
  assert(outgoing === null || isIdList(outgoing), 'outgoing voters are a list or null');
  assert(typeof addresses === 'object' && addresses !== null, 'a membership has addresses');
  return canonical({ voters, outgoing, learners, addresses });
}

/** Whether a server may vote. During joint consensus, both the old and the new voters do. */
export function isVoter(membership: Membership, id: ServerId): boolean {
  return membership.voters.includes(id) || (membership.outgoing?.includes(id) ?? false);
}

/** All servers that receive entries, sorted so that messages are always sent in the same order. */
export function memberIds(membership: Membership): ServerId[] {
  const { voters, outgoing, learners } = membership;
  return [...new Set([...voters, ...(outgoing ?? []), ...learners])].sort();
}

/**
 * Returns why the requested voters and learners are invalid, or null if they are valid. `ambiguous` means
 * that a server is listed twice.
 */
export function validateMembership(target: MembershipTarget): 'noVoters' | 'ambiguous' | null {
  if (target.voters.length === 0) return 'noVoters';
  const ids = [...target.voters, ...target.learners];
  return new Set(ids).size === ids.length ? null : 'ambiguous';
}

/**
 * Returns the membership for the first entry of a change. If the voters change, this is a joint membership.
 * Otherwise it is already the final membership.
 */
export function enterJoint(current: Membership, target: MembershipTarget): Membership {
  assert(current.outgoing === null, 'no other change is in progress');
  const outgoing = sameIds(current.voters, target.voters) ? null : current.voters;
  const addresses = { ...current.addresses, ...target.addresses };
  return canonical({ ...target, outgoing, addresses });
}

/** Returns the membership for the second entry of a change, in which the old voters have no vote any more. */
export function leaveJoint(joint: Membership): Membership {
  assert(joint.outgoing !== null, 'a joint phase is in progress');
  return canonical({ ...joint, outgoing: null });
}

/**
 * Holds the current Raft membership. Also keeps the previous membership, which applies again if the log entry
 * of the current membership is truncated.
 */
export class MembershipHistory {
  latest: IndexedMembership;
  #previous: IndexedMembership | null = null;
  readonly #origin: Membership;

  /** `origin` is the membership before the first entry. */
  constructor(latest: IndexedMembership, origin: Membership = emptyMembership) {
    this.latest = latest;
    this.#origin = origin;
  }

  get current(): Membership {
    return this.latest.membership;
  }

  append(entry: Entry): void {
    assert(entry.index > this.latest.index, 'memberships are appended in order');
    this.#previous = this.latest;
    this.latest = { index: entry.index, membership: decodeMembership(entry.data) };
  }

  /**
   * Returns the membership before the latest one. After a restart it is not in memory, so it is looked up in
   * the log.
   */
  previous(log: Pick<RaftLog, 'view' | 'slice'>): IndexedMembership {
    this.#previous ??= this.#search(log);
    return this.#previous;
  }

  truncate(index: number, log: Pick<RaftLog, 'view' | 'slice'>): void {
    if (index > this.latest.index) return;
    const previous = this.previous(log);
    assert(previous.index < index, 'only the newest membership is truncated');
    this.latest = previous;
    this.#previous = null;
  }

  /** Resets the history after a snapshot has replaced the log. */
  reset(latest: IndexedMembership): void {
    this.latest = latest;
    this.#previous = null;
  }

  #search(log: Pick<RaftLog, 'view' | 'slice'>): IndexedMembership {
    const snapshot = log.view.snapshot();
    const oldest =
      snapshot === undefined
        ? { index: 0, membership: this.#origin }
        : { index: snapshot.membershipIndex, membership: snapshot.membership };
    const from = Math.max(log.view.firstIndex(), oldest.index + 1);
    const entries = log.slice(from, this.latest.index, Number.MAX_SAFE_INTEGER) ?? [];
    const found = entries.findLast((entry) => entry.kind === 'membership');
    return found ? { index: found.index, membership: decodeMembership(found.data) } : oldest;
  }
}

/** Whether both lists have the same servers, in any order. */
export function sameIds(a: readonly ServerId[], b: readonly ServerId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}

function isIdList(value: unknown): value is readonly ServerId[] {
  return Array.isArray(value) && value.every((id) => typeof id === 'string');
}

/** Sorts the IDs and drops the addresses of non-members, so that equal memberships encode to equal bytes. */
function canonical(membership: Membership): Membership {
  const { voters, outgoing, learners, addresses } = membership;
  const known = memberIds(membership).filter((id) => addresses[id] !== undefined);
  return {
    voters: [...voters].sort(),
    outgoing: outgoing === null ? null : [...outgoing].sort(),
    learners: [...learners].sort(),
    addresses: Object.fromEntries(known.map((id) => [id, addresses[id]!])),
  };
}
