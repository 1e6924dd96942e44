/** What the index knows of each event, in typed arrays: 24 bytes for an event, and each distinct name once. */
import type { HealthEvent } from '../../proto/schema/event.ts';

type Subject = Pick<HealthEvent, 'Service' | 'ServiceName' | 'Check'>;
type Change = Pick<HealthEvent, 'Kind' | 'From' | 'To'>;

export interface IndexedEvent extends Subject, Change, Pick<HealthEvent, 'Offset' | 'Node'> {
  /** Unix milliseconds at which an agent observed it, if one did: events can be delivered late. */
  readonly atWallMs: number;
}

const blockEvents = 4_096;

/** Has the events of `blockEvents` consecutive offsets. The node 0 means that there is no event. */
class Block {
  readonly nodes = new Uint32Array(blockEvents);
  readonly subjects = new Uint32Array(blockEvents);
  readonly changes = new Uint32Array(blockEvents);
  /** Distance to the previous event of the same node; 0 if there is none. */
  readonly previous = new Uint32Array(blockEvents);
  readonly timesWallMs = new Float64Array(blockEvents);
}

/** Gives numbers from 1 to values that many events share. */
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

  /** Of the newest event with this key; 0 if there is none. */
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
  /** By `offset / blockEvents`, ascending. A gap of the log has no blocks. */
  readonly #blocks = new Map<number, Block>();
  readonly #nodes = new Dictionary<string>();
  readonly #subjects = new Dictionary<Subject>();
  readonly #changes = new Dictionary<Change>();
  #first: number;

  constructor(first: number) {
    this.#first = first;
  }

  /** No event before this offset is returned. */
  get first(): number {
    return this.#first;
  }

  /** Number of distinct names of nodes, services and checks. */
  get nameCount(): number {
    return this.#nodes.size + this.#subjects.size;
  }

  /** In the order of the offsets. */
  add({ Offset, Node, Service, ServiceName, Check, Kind, From, To, ObservedAt, Time }: HealthEvent): void {
    const number = Math.floor(Offset / blockEvents);
    if (!this.#blocks.has(number)) this.#blocks.set(number, new Block());
    const block = this.#blocks.get(number)!;
    const at = Offset % blockEvents;
    const previous = this.#nodes.lastOffset(Node);
    block.previous[at] = previous === 0 || Offset - previous >= 2 ** 32 ? 0 : Offset - previous;
    block.nodes[at] = this.#nodes.use(Node, Node, Offset);
    const subjectKey = JSON.stringify([Service, ServiceName, Check]);
    block.subjects[at] = this.#subjects.use(subjectKey, { Service, ServiceName, Check }, Offset);
    block.changes[at] = this.#changes.use(JSON.stringify([Kind, From, To]), { Kind, From, To }, Offset);
    block.timesWallMs[at] = Date.parse(ObservedAt || Time);
  }

  /** Frees the oldest blocks until at most `eventsMax` events are left, and those that end before `first`. */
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
  }

  /** The events of a node, newest first. Events may be added and trimmed during the iteration. */
  *ofNode(node: string): Generator<IndexedEvent> {
    for (let offset = this.#nodes.lastOffset(node); offset >= this.#first; ) {
      const block = this.#blocks.get(Math.floor(offset / blockEvents))!;
      const distance = block.previous[offset % blockEvents]!;
      yield this.#event(block, offset);
      if (distance === 0) return;
      offset -= distance;
    }
  }

  /** As `ofNode`, for all events up to this offset. */
  *upTo(last: number): Generator<IndexedEvent> {
    for (const [number, block] of [...this.#blocks].reverse()) {
      const start = number * blockEvents;
      for (let offset = Math.min(last, start + blockEvents - 1); offset >= start; offset--) {
        if (offset < this.#first) return;
        if (block.nodes[offset - start] !== 0) yield this.#event(block, offset);
      }
    }
  }

  #event(block: Block, Offset: number): IndexedEvent {
    const at = Offset % blockEvents;
    const Node = this.#nodes.value(block.nodes[at]!);
    const { Service, ServiceName, Check } = this.#subjects.value(block.subjects[at]!);
    const { Kind, From, To } = this.#changes.value(block.changes[at]!);
    return { Offset, Node, Service, ServiceName, Check, Kind, From, To, atWallMs: block.timesWallMs[at]! };
  }
}
