/**
 * Checks the properties of Raft (figure 3 of the paper, docs/internals/raft.md) from outside: by what servers
 * have on disk, send and apply. Section numbers are those of the paper. After a crash, the last known disk
 * content of a server still counts.
 */
import type {
  AppendRequest,
  Entry,
  HardState,
  Heartbeat,
  Membership,
  RaftMessage,
  ServerId,
  SnapshotMeta,
} from '../../../proto/raft/raft.ts';
import { decodeMembership } from '../../../server/raft/core/membership.ts';
import { isQuorum } from '../../../server/raft/core/quorum.ts';
import { type DurableLog, DurableLogReader, type HashedEntry } from './durable-log.ts';
import { emptyLogHash, hashEntry } from './log-hash.ts';
import type { Violations } from './violations.ts';

export interface WatchedLog extends DurableLog {
  readonly hardState: HardState;
  snapshot(): SnapshotMeta | undefined;
}

/** One process of a server. */
export interface WatchedServer {
  readonly id: ServerId;
  readonly log: WatchedLog;
  readonly role: string;
  readonly term: number;
  /** Its commit index. */
  readonly commit: number;
  readonly membership: Membership;
}

interface AnnouncedCommit {
  readonly term: number;
  readonly commit: number;
  readonly membership: Membership;
  /** The latest memberships of this term. */
  readonly counted: readonly Membership[];
}

/** Enough for the two steps of a change and the next change. */
const membershipsMax = 4;

export class RaftChecker {
  readonly #violations: Violations;
  readonly #leaders = new Map<number, ServerId>();
  readonly #votes = new Map<ServerId, Map<number, ServerId>>();
  readonly #logs = new Map<ServerId, DurableLogReader>();
  /** The highest entry that each server acknowledged, and the term of that message. */
  readonly #acknowledged = new Map<ServerId, { term: number; index: number }>();
  /** Hash of every entry that any log had, by term and index. */
  readonly #hashes = new Map<number, Map<number, number>>();
  /** By index. An entry that a server applied is committed. */
  readonly #committed: HashedEntry[] = [{ term: 0, hash: emptyLogHash }];
  readonly #applied = new Map<ServerId, number>();
  /** The commit index that each leader sent last, and its membership then. */
  readonly #announced = new Map<ServerId, AnnouncedCommit>();
  /** By term: the commit index of the leader when it was elected. */
  readonly #commitAtElection = new Map<number, number>();
  /** By term: the last entry that any server had committed when the leader was elected. */
  readonly #committedAtElection = new Map<number, number>();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  /** Index of the last committed entry. */
  get committedIndex(): number {
    return this.#committed.length - 1;
  }

  get elections(): number {
    return this.#leaders.size;
  }

  committedAt(index: number): HashedEntry | undefined {
    return this.#committed[index];
  }

  /** The server has read its disk after a start. Its votes and acknowledged entries must be there. */
  opened(server: WatchedServer): void {
    const { id, log } = server;
    const { term, vote } = log.hardState;
    const acknowledged = this.#acknowledged.get(id);
    if (acknowledged !== undefined) {
      this.#violations.check(
        term > acknowledged.term || (term === acknowledged.term && log.lastIndex() >= acknowledged.index),
        'durability',
        () =>
          `${id} acknowledged entry ${acknowledged.index} in term ${acknowledged.term} and restarted in term ${term} with ${log.lastIndex()} entries`,
      );
    }
    const voted = Math.max(0, ...(this.#votes.get(id)?.keys() ?? []));
    const candidate = this.#votes.get(id)?.get(voted);
    this.#violations.check(
      candidate === undefined || term > voted || (term === voted && vote === candidate),
      'durability',
      () => `${id} voted for ${candidate} in term ${voted} and restarted with ${vote} in term ${term}`,
    );
    this.#applied.set(id, log.snapshot()?.index ?? 0);
    this.#sync(server);
  }

  /** A message must not promise more than the disk of its sender has. */
  sending(server: WatchedServer, message: RaftMessage): void {
    const { id, log } = server;
    const { hardState } = log;
    const isVote = message.type === 'vote' || message.type === 'voteResponse';
    if (isVote && message.pre) return;
    this.#checkDurable(message.term <= hardState.term, server, message, 'its term');
    if (message.type === 'vote') {
      this.#voted(id, message.term, id);
      this.#checkDurable(
        hardState.term > message.term || hardState.vote === id,
        server,
        message,
        'the vote for itself',
      );
      this.#checkDurable(message.lastIndex <= log.lastIndex(), server, message, 'the log it names');
    }
    if (message.type === 'voteResponse' && message.granted) {
      this.#voted(id, message.term, message.to);
      this.#checkDurable(
        hardState.term > message.term || hardState.vote === message.to,
        server,
        message,
        'the vote',
      );
    }
    if (message.type === 'appendResponse' && !message.rejected) {
      this.#checkDurable(message.index <= log.lastIndex(), server, message, `entry ${message.index}`);
      this.#noteAcknowledged(id, message.term, message.index);
    }
    this.#sync(server);
    if (message.type === 'append' || message.type === 'heartbeat')
      this.#checkAnnouncedCommit(server, message);
  }

  /** The server has handled a message: a leader that receives a higher term must step down (5.1). */
  received({ id, role, term }: WatchedServer, message: RaftMessage): void {
    // A candidate has not won its term yet. A leader with a valid lease ignores it.
    if (message.type === 'vote' || message.type === 'voteResponse') return;
    this.#violations.check(
      role !== 'leader' || message.term <= term,
      'one leader at a time',
      () =>
        `${id} remains leader in term ${term} after a message from ${message.from} in term ${message.term}`,
    );
  }

  /** Election safety (5.2) and leader completeness (5.4). */
  elected(server: WatchedServer): void {
    const { id, term } = server;
    const other = this.#leaders.get(term);
    this.#violations.check(
      other === undefined || other === id,
      'election safety',
      () => `${other} and ${id} both lead in term ${term}`,
    );
    this.#leaders.set(term, id);
    this.#commitAtElection.set(term, server.commit);
    const reader = this.#sync(server);
    const index = this.#committedBeforeTerm(term);
    const held = reader.at(index);
    this.#violations.check(
      held?.hash === this.#committed[index]!.hash,
      'leader completeness',
      () =>
        `${id} leads in term ${term} with ${reader.last} entries and without the committed entry ${index}`,
    );
  }

  /**
   * The last entry that was committed in earlier terms. A server that was paused while its votes arrived may
   * learn of its election when a later term has a leader already; it may lack what that leader has committed.
   */
  #committedBeforeTerm(term: number): number {
    const later = [...this.#committedAtElection].filter(([other]) => other > term).map(([, index]) => index);
    this.#committedAtElection.set(term, this.committedIndex);
    return Math.min(this.committedIndex, ...later);
  }

  /**
   * State machine safety (5.4.3). An entry that is applied for the first time must be on the disks of a
   * majority.
   */
  applied(server: WatchedServer, entry: Entry): void {
    const { id } = server;
    const expected = (this.#applied.get(id) ?? 0) + 1;
    // After the installation of a snapshot the index increases by more than one.
    this.#violations.check(
      entry.index >= expected,
      'order',
      () => `${id} applies ${entry.index} after ${expected - 1}`,
    );
    this.#applied.set(id, entry.index);
    const before = this.#committed[entry.index - 1];
    if (before === undefined) {
      this.#violations.add('order', `${id} applies ${entry.index}, but no server has applied the one before`);
      return;
    }
    const hash = hashEntry(before.hash, entry);
    const known = this.#committed[entry.index];
    if (known === undefined) {
      this.#committed[entry.index] = { term: entry.term, hash };
      if (server.role === 'leader') this.#checkMajority(server, entry);
    } else {
      this.#violations.check(
        known.hash === hash,
        'state machine safety',
        () =>
          `${id} applies another entry at ${entry.index} (term ${entry.term}) than others did (term ${known.term})`,
      );
    }
  }

  #checkMajority(server: WatchedServer, { index, kind, data }: Entry): void {
    this.#sync(server);
    const { term } = server;
    // A membership is valid from the time when its entry is in the log. The server may have a newer one when
    // it applies the entry.
    const now = kind === 'membership' ? decodeMembership(data) : server.membership;
    const counted = kind === 'membership' ? [now] : [now, ...this.#earlierMemberships(server)];
    const { hash, term: ofEntry } = this.#committed[index]!;
    const isInherited = index <= (this.#commitAtElection.get(term) ?? 0);
    if (ofEntry < term && !isInherited) this.#checkOwnTerm(server, counted, index);
    const holds = (id: ServerId) => this.#logs.get(id)?.at(index)?.hash === hash;
    this.#violations.check(
      counted.some((each) => isQuorum(each, holds)),
      'commit by majority',
      () => `${server.id} commits ${index}, which is on the disks of ${shareOf(now, holds)}`,
    );
  }

  /** Earlier memberships of this leader in this term, newest last. */
  #earlierMemberships({ id, term }: WatchedServer): readonly Membership[] {
    const announced = this.#announced.get(id);
    return announced?.term === term ? announced.counted : [];
  }

  /** An entry must be on the disks of a majority before its leader sends that it is committed. */
  #checkAnnouncedCommit(leader: WatchedServer, { term, commit: least }: AppendRequest | Heartbeat): void {
    const { id } = leader;
    const before = this.#announced.get(id);
    if (before?.term === term && least <= before.commit) return;
    const { commit, membership } = leader;
    const known = before?.term === term ? before.counted.filter((each) => each !== membership) : [];
    this.#announced.set(id, {
      term,
      commit,
      membership,
      counted: [...known, membership].slice(-membershipsMax),
    });
    // The first commit index of a term comes from earlier leaders. After a membership change the older one
    // may have counted.
    if (before?.term !== term || before.membership !== membership) return;
    const { voters, outgoing } = membership;
    for (const group of outgoing === null ? [voters] : [voters, outgoing]) {
      const holders = new Map<number | undefined, number>();
      for (const voter of group) {
        const hash = this.#logs.get(voter)?.at(commit)?.hash;
        holders.set(hash, (holders.get(hash) ?? 0) + 1);
      }
      holders.delete(undefined);
      const most = Math.max(0, ...holders.values());
      this.#violations.check(
        most * 2 > group.length,
        'commit by majority',
        () => `${id} sends that ${commit} is committed, but it is on the disks of ${most} of ${group.length}`,
      );
    }
  }

  /**
   * A leader commits entries of earlier terms only together with an entry of its own term (5.4.2).
   */
  #checkOwnTerm({ id, term }: WatchedServer, counted: readonly Membership[], index: number): void {
    const holds = (voter: ServerId) => (this.#logs.get(voter)?.lastTerm ?? 0) >= term;
    this.#violations.check(
      counted.some((each) => isQuorum(each, holds)),
      'commit in the own term',
      () => `${id} commits ${index} in term ${term} before a majority holds an entry of that term`,
    );
  }

  #noteAcknowledged(id: ServerId, term: number, index: number): void {
    const before = this.#acknowledged.get(id);
    if (before === undefined || term > before.term) this.#acknowledged.set(id, { term, index });
    else before.index = Math.max(before.index, index);
  }

  #voted(voter: ServerId, term: number, candidate: ServerId): void {
    let votes = this.#votes.get(voter);
    if (votes === undefined) {
      votes = new Map();
      this.#votes.set(voter, votes);
    }
    const before = votes.get(term);
    this.#violations.check(
      before === undefined || before === candidate,
      'one vote a term',
      () => `${voter} votes for ${before} and for ${candidate} in term ${term}`,
    );
    votes.set(term, candidate);
  }

  #checkDurable(holds: boolean, { id }: WatchedServer, message: RaftMessage, what: string): void {
    this.#violations.check(holds, 'durability', () => {
      return `${id} sends ${message.type} of term ${message.term} before ${what} is on disk`;
    });
  }

  /** Log matching (5.3): the hash of an entry covers all entries before it. */
  #sync({ id, log }: WatchedServer): DurableLogReader {
    let reader = this.#logs.get(id);
    if (reader === undefined) {
      reader = new DurableLogReader();
      this.#logs.set(id, reader);
    }
    const added = reader.sync(log, (index) => this.#committed[index]);
    if (added === null) return reader;
    for (let index = added.from; index <= added.to; index++) this.#match(id, index, reader.at(index)!);
    return reader;
  }

  #match(id: ServerId, index: number, { term, hash }: HashedEntry): void {
    let hashesOfTerm = this.#hashes.get(term);
    if (hashesOfTerm === undefined) {
      hashesOfTerm = new Map();
      this.#hashes.set(term, hashesOfTerm);
    }
    const known = hashesOfTerm.get(index);
    if (known === undefined) hashesOfTerm.set(index, hash);
    else {
      this.#violations.check(
        known === hash,
        'log matching',
        () =>
          `the log of ${id} up to entry ${index} of term ${term} differs from another one that has this entry`,
      );
    }
  }
}

/**
 * The share of the voters that satisfy the condition; in a joint configuration, also of the outgoing ones.
 */
function shareOf({ voters, outgoing }: Membership, isSo: (id: ServerId) => boolean): string {
  const groups = outgoing === null ? [voters] : [voters, outgoing];
  return groups.map((group) => `${group.filter(isSo).length} of ${group.length}`).join(' and ');
}
