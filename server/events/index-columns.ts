/**
 * Stores the indexed fields of each event compactly in typed arrays. An event takes 28 bytes, and each
 * distinct name is stored only once.
 */
import { isRecord } from '../../proto/encoding/type-guards.ts';
import type { LeaderLossTime } from '../../proto/rpc/rpc.ts';
import type { Work } from '../../proto/runtime/slices/scheduler.ts';
import type { HealthEvent, ProblemEvidence, Scope } from '../../proto/schema/event.ts';
import { observedAt } from '../../proto/schema/event-time.ts';
import { ServiceHosts } from './service-hosts.ts';

type Subject = Pick<HealthEvent, 'Service' | 'ServiceName' | 'Check'> & {
  readonly Scope?: Scope | undefined;
};
type Change = Pick<HealthEvent, 'Kind' | 'From' | 'To'> & {
  /** Whether the event is an alert that also stands for other nodes, services or checks. */
  readonly isLarger: boolean;
};

export interface IndexedEvent extends Subject, Change, Pick<HealthEvent, 'Offset' | 'Node'> {
  /**
   * When the event happened, in Unix milliseconds. It is the time at which an agent observed it, if known,
   * because events can be delivered late.
   */
  readonly atWallMs: number;
}

/** Events that all happened in one range of time. */
export interface EventGroup {
  readonly fromWallMs: number;
  readonly toWallMs: number;
  /** Yields those that happened between the two times or at one of them, with the highest offset first. */
  between(fromWallMs: number, toWallMs: number): Iterable<IndexedEvent>;
}

/** The index of consecutive events, as it is stored. */
export interface IndexPart {
  readonly first: number;
  /** The keys of nodes, subjects and changes. */
  readonly keys: readonly string[];
  /** For each event, the positions of its three keys, and the time at which it happened. */
  readonly rows: readonly number[];
  /** The latest `Time` in each block. */
  readonly writtenWallMs: readonly number[];
  readonly leaderLosses: ReadonlyArray<readonly [offset: number, LeaderLossTime]>;
}

const rowLength = 4;
const blockEvents = 4_096;
/**
 * Minimum length of a period without a leader for it to be listed. Shorter periods cannot hide a failure,
 * because gossip needs longer to detect one.
 */
const leaderlessMsMin = 10_000;
/** Maximum number of stored periods without a leader; the oldest are removed first. */
const leaderlessMax = 1_000;

/**
 * Holds the events of `blockEvents` consecutive offsets. A 0 in `nodes` means that the offset has no event.
 */
class Block {
  readonly nodes = new Uint32Array(blockEvents);
  readonly subjects = new Uint32Array(blockEvents);
  readonly changes = new Uint32Array(blockEvents);
  /** Offset of the previous event of the same node, or 0. A restore skips more offsets than 32 bits can count. */
  readonly previous = new Float64Array(blockEvents);
  readonly timesWallMs = new Float64Array(blockEvents);
  /** The latest `Time` of the events, in Unix milliseconds. */
  writtenWallMsMax = -Infinity;
  /** The range of `timesWallMs`. */
  observedWallMsMin = Infinity;
  observedWallMsMax = -Infinity;
}

/** Assigns a numeric id, starting at 1, to each value that many events share. */
class Dictionary<Value> {
  readonly #ids = new Map<string, number>();
  readonly #values: Array<Value | undefined> = [undefined];
  readonly #keys = [''];
  readonly #lastOffsets = [0];
  readonly #freeIds: number[] = [];
  readonly #parse: (key: string) => Value;

  constructor(parse: (key: string) => Value) {
    this.#parse = parse;
  }

  get size(): number {
    return this.#ids.size;
  }

  use(key: string, offset: number): number {
    let id = this.#ids.get(key);
    if (id === undefined) {
      id = this.#freeIds.pop() ?? this.#values.length;
      this.#ids.set(key, id);
      this.#keys[id] = key;
      this.#values[id] = this.#parse(key);
    }
    this.#lastOffsets[id] = offset;
    return id;
  }

  value(id: number): Value {
    return this.#values[id]!;
  }

  key(id: number): string {
    return this.#keys[id]!;
  }

  /** Returns the offset of the newest event with this key; 0 if there is none. */
  lastOffset(key: string): number {
    return this.#lastOffsets[this.#ids.get(key) ?? 0]!;
  }

  dropBefore(offset: number): void {
    this.#ids.forEach((id, key) => {
      if (this.#lastOffsets[id]! >= offset) return;
      this.#ids.delete(key);
      this.#keys[id] = '';
      this.#values[id] = undefined;
      this.#freeIds.push(id);
    });
  }
}

export class IndexColumns {
  /**
   * The blocks of indexed events by block number, `offset / blockEvents`, in ascending order. No blocks are
   * created for offsets that the log has skipped.
   */
  readonly #blocks = new Map<number, Block>();
  readonly #nodes = new Dictionary((name) => name);
  readonly #subjects = new Dictionary((key): Subject => {
    const [Service, ServiceName, Check, Scope] = JSON.parse(key);
    return { Service, ServiceName, Check, Scope: Scope ?? undefined };
  });
  readonly #changes = new Dictionary((key): Change => {
    const [Kind, From, To, isLarger] = JSON.parse(key);
    return { Kind, From, To, isLarger };
  });
  #leaderLosses: IndexPart['leaderLosses'] = [];
  readonly hosts = new ServiceHosts();
  #first: number;
  /** Offset of the newest event with `isLarger`, or 0. */
  lastLargerOffset = 0;

  constructor(first: number) {
    this.#first = first;
  }

  /** First offset of the index. Earlier events are never returned. */
  get first(): number {
    return this.#first;
  }

  /** Number of distinct names of nodes, services and checks. */
  get nameCount(): number {
    return this.#nodes.size + this.#subjects.size;
  }

  /** Periods without a leader, oldest first. */
  get leaderLosses(): LeaderLossTime[] {
    return this.#leaderLosses.map(([, loss]) => loss);
  }

  /** Adds an event. Events must be added in the order of their offsets. */
  add(event: HealthEvent): void {
    const { Offset, Node, Service, ServiceName, Check, Kind, From, To, Time, Scope } = event;
    const evidence = Kind.startsWith('alert.') ? (event.Evidence as ProblemEvidence | null) : null;
    const isLarger = (evidence?.Affects ?? evidence?.Services) !== undefined;
    const subject = JSON.stringify([Service, ServiceName, Check, Scope]);
    const change = JSON.stringify([Kind, From, To, isLarger]);
    const writtenWallMs = Date.parse(Time);
    this.#put(Offset, Node, subject, change, Date.parse(observedAt(event)), writtenWallMs);
    const since = Kind === 'leader.elected' && isRecord(event.Evidence) && event.Evidence.LeaderlessSince;
    if (typeof since === 'string' && writtenWallMs - Date.parse(since) >= leaderlessMsMin)
      this.#addLosses([[Offset, { fromWallMs: Date.parse(since), toWallMs: writtenWallMs }]]);
  }

  /** Adds the events of a part from the offset `from` on. Returns its last offset. */
  *addPart({ first, keys, rows, writtenWallMs, leaderLosses }: IndexPart, from: number): Work<number> {
    const last = first + rows.length / rowLength - 1;
    for (let offset = from; offset <= last; offset++) {
      const at = (offset - first) * rowLength;
      const written = writtenWallMs[Math.floor(offset / blockEvents) - Math.floor(first / blockEvents)]!;
      this.#put(offset, keys[rows[at]!]!, keys[rows[at + 1]!]!, keys[rows[at + 2]!]!, rows[at + 3]!, written);
      if (offset % 512 === 0) yield;
    }
    this.#addLosses(leaderLosses.filter(([offset]) => offset >= from));
    return last;
  }

  /** Returns the index of the events from `from` to `last` that are not trimmed; null if it lacks one, or none is left. */
  part(from: number, last: number): IndexPart | null {
    const first = Math.max(from, this.#first);
    if (first > last || this.kindAt(last) === undefined) return null;
    const positions = new Map<string, number>();
    const positionOf = (key: string) => positions.getOrInsert(key, positions.size);
    const [rows, writtenWallMs]: [number[], number[]] = [[], []];
    for (let offset = first; offset <= last; offset++) {
      const [block, at] = [this.#blocks.get(Math.floor(offset / blockEvents)), offset % blockEvents];
      if (!block?.nodes[at]) return null;
      if (offset === first || at === 0) writtenWallMs.push(block.writtenWallMsMax);
      rows.push(
        positionOf(this.#nodes.key(block.nodes[at])),
        positionOf(this.#subjects.key(block.subjects[at]!)),
        positionOf(this.#changes.key(block.changes[at]!)),
        block.timesWallMs[at]!,
      );
    }
    const leaderLosses = this.#leaderLosses.filter(([offset]) => first <= offset && offset <= last);
    return { first, keys: [...positions.keys()], rows, writtenWallMs, leaderLosses };
  }

  #addLosses(losses: IndexPart['leaderLosses']): void {
    this.#leaderLosses = [...this.#leaderLosses, ...losses].slice(-leaderlessMax);
  }

  #put(
    offset: number,
    node: string,
    subject: string,
    change: string,
    atWallMs: number,
    writtenWallMs: number,
  ): void {
    const block = this.#blocks.getOrInsertComputed(Math.floor(offset / blockEvents), () => new Block());
    const at = offset % blockEvents;
    block.previous[at] = this.#nodes.lastOffset(node);
    block.nodes[at] = this.#nodes.use(node, offset);
    block.subjects[at] = this.#subjects.use(subject, offset);
    block.changes[at] = this.#changes.use(change, offset);
    block.timesWallMs[at] = atWallMs;
    block.observedWallMsMin = Math.min(block.observedWallMsMin, atWallMs);
    block.observedWallMsMax = Math.max(block.observedWallMsMax, atWallMs);
    block.writtenWallMsMax = Math.max(block.writtenWallMsMax, writtenWallMs);
    const event = this.#event(block, offset);
    if (event.isLarger) this.lastLargerOffset = offset;
    this.hosts.add(event);
  }

  /**
   * Returns false if the event at `offset` was certainly written before `wallMs`, in Unix milliseconds, or is
   * trimmed.
   */
  mayBeWrittenSince(offset: number, wallMs: number): boolean {
    const block = this.#blocks.get(Math.floor(offset / blockEvents));
    return block !== undefined && block.writtenWallMsMax >= wallMs;
  }

  /**
   * Frees the blocks that end before `first`, and further old blocks until at most `eventsMax` events are
   * left.
   */
  trim(first: number, eventsMax: number): void {
    this.#first = Math.max(this.#first, first);
    const countBefore = this.#blocks.size;
    for (const number of this.#blocks.keys()) {
      const end = (number + 1) * blockEvents;
      if (end > this.#first && this.#blocks.size <= Math.ceil(eventsMax / blockEvents)) break;
      this.#blocks.delete(number);
      this.#first = Math.max(this.#first, end);
    }
    if (this.#blocks.size === countBefore) return;
    for (const names of [this.#nodes, this.#subjects, this.#changes]) names.dropBefore(this.#first);
    this.hosts.trim(this.#first, (node) => this.#nodes.lastOffset(node) > 0);
  }

  /** Returns when the event at `offset` happened, or undefined if the index does not have it. */
  timeOf(offset: number): number | undefined {
    const block = this.#blocks.get(Math.floor(offset / blockEvents));
    return block?.nodes[offset % blockEvents] ? block.timesWallMs[offset % blockEvents] : undefined;
  }

  /** Returns the blocks with events after the offset `after`, each with the times at which those happened. */
  blocksAfter(after: number): EventGroup[] {
    return [...this.#blocks]
      .filter(([number]) => (number + 1) * blockEvents > after)
      .map(([number, block]) => ({
        fromWallMs: block.observedWallMsMin,
        toWallMs: block.observedWallMsMax,
        between: (fromWallMs, toWallMs) => this.#inBlock(number, block, Infinity, fromWallMs, toWallMs),
      }));
  }

  /** Returns the kind of an indexed event. */
  kindAt(offset: number): string | undefined {
    const id =
      offset < this.#first
        ? 0
        : this.#blocks.get(Math.floor(offset / blockEvents))?.changes[offset % blockEvents];
    return id ? this.#changes.value(id).Kind : undefined;
  }

  entryAt(offset: number): IndexedEvent | undefined {
    const block = offset < this.#first ? undefined : this.#blocks.get(Math.floor(offset / blockEvents));
    return block?.nodes[offset % blockEvents] ? this.#event(block, offset) : undefined;
  }

  /** The events of a node, newest first. Events may be added and trimmed during the iteration. */
  *ofNode(node: string): Generator<IndexedEvent> {
    for (let offset = this.#nodes.lastOffset(node); offset >= this.#first;) {
      const block = this.#blocks.get(Math.floor(offset / blockEvents))!;
      yield this.#event(block, offset);
      offset = block.previous[offset % blockEvents]!;
      if (offset === 0) return;
    }
  }

  /**
   * Yields the events of all nodes up to the offset `last`, newest first. Events may be added and trimmed
   * during the iteration.
   */
  *upTo(last: number): Generator<IndexedEvent> {
    for (const [number, block] of [...this.#blocks].reverse()) yield* this.#inBlock(number, block, last);
  }

  *#inBlock(
    number: number,
    block: Block,
    last: number,
    fromWallMs = -Infinity,
    toWallMs = Infinity,
  ): Generator<IndexedEvent> {
    const start = number * blockEvents;
    for (
      let offset = Math.min(last, start + blockEvents - 1);
      offset >= Math.max(start, this.#first);
      offset--
    ) {
      const atWallMs = block.timesWallMs[offset - start]!;
      if (atWallMs < fromWallMs || atWallMs > toWallMs) continue;
      if (block.nodes[offset - start] !== 0) yield this.#event(block, offset);
    }
  }

  #event(block: Block, Offset: number): IndexedEvent {
    const at = Offset % blockEvents;
    const Node = this.#nodes.value(block.nodes[at]!);
    const { Service, ServiceName, Check, Scope } = this.#subjects.value(block.subjects[at]!);
    const { Kind, From, To, isLarger } = this.#changes.value(block.changes[at]!);
    const atWallMs = block.timesWallMs[at]!;
    return { Offset, Node, Service, ServiceName, Check, Scope, Kind, From, To, isLarger, atWallMs };
  }
}
