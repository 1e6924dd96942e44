/**
 * Stores the indexed fields of each event compactly in typed arrays. An event takes 28 bytes, and each
 * distinct name is stored only once.
 */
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

/** Events that all happened in one range of time, with the highest offset first. */
export interface EventGroup {
  readonly fromWallMs: number;
  readonly toWallMs: number;
  readonly events: Iterable<IndexedEvent>;
}

const blockEvents = 4_096;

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
  readonly #lastOffsets = [0];
  readonly #freeIds: number[] = [];

  get size(): number {
    return this.#ids.size;
  }

  use(key: string, value: Value, offset: number): number {
    let id = this.#ids.get(key);
    if (id === undefined) {
      id = this.#freeIds.pop() ?? this.#values.length;
      this.#ids.set(key, id);
      this.#values[id] = value;
    }
    this.#lastOffsets[id] = offset;
    return id;
  }

  value(id: number): Value {
    return this.#values[id]!;
  }

  /** Returns the offset of the newest event with this key; 0 if there is none. */
  lastOffset(key: string): number {
    return this.#lastOffsets[this.#ids.get(key) ?? 0]!;
  }

  dropBefore(offset: number): void {
    this.#ids.forEach((id, key) => {
      if (this.#lastOffsets[id]! >= offset) return;
      this.#ids.delete(key);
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
  readonly #nodes = new Dictionary<string>();
  readonly #subjects = new Dictionary<Subject>();
  readonly #changes = new Dictionary<Change>();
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

  /** Adds an event. Events must be added in the order of their offsets. */
  add(event: HealthEvent): void {
    const { Offset, Node, Service, ServiceName, Check, Kind, From, To, Time, Scope } = event;
    const evidence = Kind.startsWith('alert.') ? (event.Evidence as ProblemEvidence | null) : null;
    const isLarger = (evidence?.Affects ?? evidence?.Services) !== undefined;
    if (isLarger) this.lastLargerOffset = Offset;
    const number = Math.floor(Offset / blockEvents);
    if (!this.#blocks.has(number)) this.#blocks.set(number, new Block());
    const block = this.#blocks.get(number)!;
    const at = Offset % blockEvents;
    block.previous[at] = this.#nodes.lastOffset(Node);
    block.nodes[at] = this.#nodes.use(Node, Node, Offset);
    const subjectKey = JSON.stringify([Service, ServiceName, Check, Scope]);
    block.subjects[at] = this.#subjects.use(subjectKey, { Service, ServiceName, Check, Scope }, Offset);
    block.changes[at] = this.#changes.use(
      JSON.stringify([Kind, From, To, isLarger]),
      { Kind, From, To, isLarger },
      Offset,
    );
    const atWallMs = Date.parse(observedAt(event));
    block.timesWallMs[at] = atWallMs;
    block.observedWallMsMin = Math.min(block.observedWallMsMin, atWallMs);
    block.observedWallMsMax = Math.max(block.observedWallMsMax, atWallMs);
    this.hosts.add(event);
    block.writtenWallMsMax = Math.max(block.writtenWallMsMax, Date.parse(Time));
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
        events: this.#inBlock(number, block, Infinity),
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

  *#inBlock(number: number, block: Block, last: number): Generator<IndexedEvent> {
    const start = number * blockEvents;
    for (
      let offset = Math.min(last, start + blockEvents - 1);
      offset >= Math.max(start, this.#first);
      offset--
    )
      if (block.nodes[offset - start] !== 0) yield this.#event(block, offset);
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
