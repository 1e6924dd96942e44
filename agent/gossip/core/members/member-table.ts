/** The member table of the failure detector. */
import { assert } from '../../../../proto/assert.ts';
import type { Random } from '../../../../proto/runtime/host.ts';
import { growArray, growCapacity } from './growable-array.ts';
import type { NodeState } from './merge-rules.ts';
import type { MemberRecord } from './node-records.ts';

const states: readonly NodeState[] = ['unknown', 'alive', 'suspect', 'dead', 'left'];
/** The number by which the table stores each state: its index in `states`. */
const codeOf = { unknown: 0, alive: 1, suspect: 2, dead: 3, left: 4 } as const;

/** A member that was removed from the table. */
export interface ReapedNode {
  readonly record: MemberRecord;
  readonly incarnation: number;
}

/**
 * The failure detector's state of each member, stored in arrays that are indexed by the number that
 * `node-records.ts` assigns to each member. It takes 25 bytes per member, not counting the shared
 * `MemberRecord`.
 */
export class Members {
  readonly #random: Random;
  #records: (MemberRecord | undefined)[] = [];
  #states = new Uint8Array(0);
  #incarnations = new Uint32Array(0);
  #sinceMs = new Float64Array(0);
  /** Numbers of all members in probe order. */
  #order = new Uint32Array(0);
  #count = 0;
  #alive = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * Number of members in the table, including this node, and dead or left members that have not been reaped
   * yet.
   */
  get count(): number {
    return this.#count;
  }

  get aliveCount(): number {
    return this.#alive;
  }

  /**
   * The numbers of all members in probe order. Do not store the result, because it is a live view of the
   * table.
   */
  get order(): Uint32Array {
    return this.#order.subarray(0, this.#count);
  }

  state(number: number): NodeState {
    return states[this.#states[number] ?? 0]!;
  }

  /** Whether the member is alive or suspect. */
  isReachable(number: number): boolean {
    const state = this.#states[number];
    return state === codeOf.alive || state === codeOf.suspect;
  }

  incarnation(number: number): number {
    return this.#incarnations[number] ?? 0;
  }

  /** Returns when the member's state last changed, on the clock of `Timers.nowMs`. */
  sinceMs(number: number): number {
    return this.#sinceMs[number] ?? 0;
  }

  /** Returns the name, address and tags of a member, which must be in the table. */
  record(number: number): MemberRecord {
    const record = this.#records[number];
    assert(record !== undefined, `member ${number} is not in the table`);
    return record;
  }

  has(number: number | undefined): number is number {
    return number !== undefined && (this.#states[number] ?? 0) !== codeOf.unknown;
  }

  /** Marks a member as alive, adding it if needed. A new member gets a random position in the probe order. */
  setAlive(record: MemberRecord, incarnation: number, nowMs: number): void {
    const { number } = record;
    if (!this.has(number)) this.#insert(number);
    this.#records[number] = record;
    this.#incarnations[number] = incarnation;
    if (this.#states[number] !== codeOf.alive) this.#change(number, 'alive', nowMs);
  }

  setState(number: number, state: 'suspect' | 'dead' | 'left', incarnation: number, nowMs: number): void {
    assert(this.has(number), `member ${number} is not in the table`);
    this.#incarnations[number] = incarnation;
    if (this.#states[number] !== codeOf[state]) this.#change(number, state, nowMs);
  }

  /** Removes all members that the filter selects. */
  reap(filter: (number: number) => boolean): ReapedNode[] {
    const reaped: ReapedNode[] = [];
    let kept = 0;
    for (const number of this.order) {
      if (!filter(number)) {
        this.#order[kept++] = number;
        continue;
      }
      if (this.#states[number] === codeOf.alive) this.#alive -= 1;
      reaped.push({ record: this.record(number), incarnation: this.incarnation(number) });
      this.#states[number] = codeOf.unknown;
      this.#incarnations[number] = 0;
      this.#records[number] = undefined;
    }
    this.#count = kept;
    return reaped;
  }

  /** Changes the probe order (Fisher–Yates). */
  shuffle(): void {
    const order = this.#order;
    for (let i = this.#count - 1; i > 0; i--) {
      const other = Math.floor(this.#random.unit() * (i + 1));
      const moved = order[i]!;
      order[i] = order[other]!;
      order[other] = moved;
    }
  }

  /** Returns `count` random members that pass the filter, or all of them if there are fewer. */
  pickRandom(count: number, filter: (number: number) => boolean): number[] {
    const picked: number[] = [];
    const left = this.order.slice();
    // Pick random members with a Fisher-Yates shuffle that stops as soon as enough members are found.
    for (let last = left.length - 1; last >= 0 && picked.length < count; last--) {
      const drawn = Math.floor(this.#random.unit() * (last + 1));
      const number = left[drawn]!;
      left[drawn] = left[last]!;
      if (filter(number)) picked.push(number);
    }
    return picked;
  }

  /** Enlarges the arrays so that they can hold the members numbered 0 to `count` - 1. */
  reserve(count: number): void {
    if (count > this.#states.length) this.#grow(count - 1);
  }

  #insert(number: number): void {
    this.reserve(number + 1);
    const place = Math.floor(this.#random.unit() * (this.#count + 1));
    this.#order[this.#count] = this.#order[place]!;
    this.#order[place] = number;
    this.#count += 1;
  }

  #change(number: number, state: NodeState, nowMs: number): void {
    if (this.#states[number] === codeOf.alive) this.#alive -= 1;
    if (state === 'alive') this.#alive += 1;
    this.#states[number] = codeOf[state];
    this.#sinceMs[number] = nowMs;
  }

  #grow(number: number): void {
    const length = growCapacity(number);
    this.#states = growArray(this.#states, new Uint8Array(length));
    this.#incarnations = growArray(this.#incarnations, new Uint32Array(length));
    this.#sinceMs = growArray(this.#sinceMs, new Float64Array(length));
    this.#order = growArray(this.#order, new Uint32Array(length));
  }
}
