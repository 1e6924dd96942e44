/**
 * Serf's member list. It keeps failed and left members for hours or days after the failure detector has
 * removed them, and combines the state that the failure detector sees with the intents that members send.
 *
 *     alive ──leave intent──▶ leaving ──dead──▶ left          dead without an intent: failed
 *     failed ──leave intent (rollcall force-leave)──▶ left
 */
import { assert } from '../../../../proto/assert.ts';
import { growArray, growCapacity } from '../members/growable-array.ts';
import type { Members, ReapedNode } from '../members/member-table.ts';
import type { MemberRecord, MemberRecords } from '../members/node-records.ts';
import type { Member, MemberState } from '../membership.ts';
import type { Timers } from '../timers.ts';

export type Status = 'none' | 'alive' | 'leaving' | 'left' | 'failed';

const statuses: readonly Status[] = ['none', 'alive', 'leaving', 'left', 'failed'];
/** The numeric code of each status, as used in Serf's messages. */
export const statusCode = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 } as const;

export class SerfMembers {
  readonly #members: Members;
  readonly #records: MemberRecords;
  readonly #timers: Timers;
  #statuses = new Uint8Array(0);
  /** Lamport time of the last intent about each member. */
  #ltimes = new Float64Array(0);
  /** When the status of each member last changed, on the clock of `Timers.nowMs`. */
  #sinceMs = new Float64Array(0);
  /**
   * The last known name, address, tags and incarnation of members that the failure detector has removed, but
   * that are still in this list.
   */
  readonly #reaped = new Map<number, ReapedNode>();
  readonly failed = new Set<number>();
  readonly leaving = new Set<number>();
  readonly left = new Set<number>();
  /** Left members that have sent a join intent and are not alive yet. */
  readonly #returning = new Set<number>();
  #count = 0;

  constructor(options: { members: Members; records: MemberRecords; timers: Timers }) {
    this.#members = options.members;
    this.#records = options.records;
    this.#timers = options.timers;
  }

  /** Number of members, including failed and left members. */
  get count(): number {
    return this.#count;
  }

  /** Whether the member has left and has not announced that it is rejoining. */
  hasLeft(number: number): boolean {
    return this.left.has(number) && !this.#returning.has(number);
  }

  *numbers(): Generator<number> {
    for (let number = 0; number < this.#statuses.length; number++) {
      if (this.#statuses[number] !== statusCode.none) yield number;
    }
  }

  /** Returns the `count` members that failed or left longest ago, oldest first. */
  oldestGone(count: number): number[] {
    const gone = [...this.failed, ...this.left];
    return gone.sort((a, b) => this.sinceMs(a) - this.sinceMs(b)).slice(0, count);
  }

  numberOf(name: string): number | undefined {
    const number = this.#records.numberOf(name);
    return number !== undefined && this.status(number) !== 'none' ? number : undefined;
  }

  status(number: number): Status {
    return statuses[this.#statuses[number] ?? 0]!;
  }

  ltime(number: number): number {
    return this.#ltimes[number] ?? 0;
  }

  sinceMs(number: number): number {
    return this.#sinceMs[number] ?? 0;
  }

  record(number: number): MemberRecord {
    return this.#lastKnown(number).record;
  }

  setLtime(number: number, ltime: number): void {
    this.#ltimes[number] = ltime;
  }

  /**
   * Records a join intent. A member that had already left only counts as alive again once its alive message
   * arrives.
   */
  markRejoining(number: number, ltime: number): void {
    this.setLtime(number, ltime);
    if (this.status(number) === 'leaving') this.setStatus(number, 'alive');
    if (this.status(number) === 'left') this.#returning.add(number);
  }

  setStatus(number: number, status: Exclude<Status, 'none'>): void {
    const before = this.status(number);
    if (before === status) return;
    this.reserve(number + 1);
    if (before === 'none') this.#count += 1;
    this.#removeFromSets(number);
    if (status === 'failed') this.failed.add(number);
    if (status === 'leaving') this.leaving.add(number);
    if (status === 'left') this.left.add(number);
    this.#statuses[number] = statusCode[status];
    this.#sinceMs[number] = this.#timers.nowMs();
  }

  remove(number: number): void {
    const record = this.record(number);
    this.#count -= 1;
    this.#removeFromSets(number);
    this.#statuses[number] = statusCode.none;
    this.#ltimes[number] = 0;
    this.#reaped.delete(number);
    // Free the member's `MemberRecord`, unless the failure detector still lists the member, which can last
    // another 30 s. In that case `onReaped` frees it later.
    if (!this.#members.has(number)) this.#records.release(record);
  }

  /**
   * Called when the failure detector has removed a member. Keeps the member's name, address and tags for as
   * long as the member stays in Serf's list.
   */
  onReaped(node: ReapedNode): void {
    const { record } = node;
    if (this.status(record.number) === 'none') this.#records.release(record);
    else this.#reaped.set(record.number, node);
  }

  /**
   * Called when the failure detector lists a member again. Drops the copy of the member's data that
   * `onReaped` has kept.
   */
  onSeen(number: number): void {
    this.#reaped.delete(number);
  }

  /** The member as the rest of the agent sees it. */
  member(number: number): Member {
    const { record, incarnation } = this.#lastKnown(number);
    const suspect = this.status(number) === 'alive' && this.#members.state(number) === 'suspect';
    const sinceMs = suspect ? this.#members.sinceMs(number) : this.sinceMs(number);
    return {
      name: record.name,
      address: record.endpoint,
      tags: record.plainTags,
      state: suspect ? 'suspect' : (this.status(number) as MemberState),
      incarnation,
      sinceWallMs: this.#timers.toWallMs(sinceMs),
      vsn: [...record.vsn],
    };
  }

  /** Enlarges the arrays so that they can hold the members numbered 0 to `count` - 1. */
  reserve(count: number): void {
    if (count <= this.#statuses.length) return;
    const length = growCapacity(count - 1);
    this.#statuses = growArray(this.#statuses, new Uint8Array(length));
    this.#ltimes = growArray(this.#ltimes, new Float64Array(length));
    this.#sinceMs = growArray(this.#sinceMs, new Float64Array(length));
  }

  #removeFromSets(number: number): void {
    this.failed.delete(number);
    this.leaving.delete(number);
    this.left.delete(number);
    this.#returning.delete(number);
  }

  #lastKnown(number: number): ReapedNode {
    if (this.#members.has(number)) {
      return { record: this.#members.record(number), incarnation: this.#members.incarnation(number) };
    }
    const reaped = this.#reaped.get(number);
    assert(reaped !== undefined, `member ${number} is not in the member list`);
    return reaped;
  }
}
