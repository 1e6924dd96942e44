/**
 * One file of the simulated disk: the content that a process reads, the durable content, and the changes
 * between them.
 */
import type { Random } from '../../../proto/runtime/host.ts';
import type { CrashKind } from './disk.ts';

/** A write, or a change of the length when `bytes` is null. */
export interface Change {
  readonly position: number;
  readonly bytes: Uint8Array | null;
}

/** A disk writes a sector completely or not at all. */
const sectorBytes = 512;

export class SimFile {
  readonly #visible = new Content();
  readonly #durable = new Content();
  #changes: Change[] = [];

  get length(): number {
    return this.#visible.length;
  }

  read(position: number, length: number): Uint8Array {
    return this.#visible.read(position, length);
  }

  /** The change is visible at once. `persist` makes it durable, `discard` prevents that. */
  write(position: number, bytes: Uint8Array): Change {
    const change = { position, bytes: new Uint8Array(bytes) };
    this.#visible.apply(change);
    this.#changes.push(change);
    return change;
  }

  truncate(length: number): void {
    const change = { position: length, bytes: null };
    this.#visible.apply(change);
    this.#changes.push(change);
  }

  /** A new file in which the visible content of this file is durable. */
  copy(): SimFile {
    const file = new SimFile();
    file.#visible.copyFrom(this.#visible);
    file.#durable.copyFrom(this.#visible);
    return file;
  }

  /** Changes that are not durable yet. */
  changes(): Change[] {
    return [...this.#changes];
  }

  persist(change: Change): void {
    if (this.discard(change)) this.#durable.apply(change);
  }

  persistAll(changes: readonly Change[]): void {
    for (const change of changes) this.persist(change);
  }

  /** The change stays visible and never becomes durable. False if it is durable or discarded already. */
  discard(change: Change): boolean {
    const at = this.#changes.indexOf(change);
    if (at >= 0) this.#changes.splice(at, 1);
    return at >= 0;
  }

  crash(kind: CrashKind, random: Random): void {
    const changes = this.#changes;
    this.#changes = [];
    if (kind === 'torn') persistAllButEnd(this.#durable, changes, random);
    if (kind === 'some') persistSomeSectors(this.#durable, changes, random);
    this.#visible.copyFrom(this.#durable);
  }

  flipBit(position: number, bit: number): void {
    const byte = this.#durable.read(position, 1)[0] ?? 0;
    this.overwrite(position, Uint8Array.of(byte ^ (1 << bit)));
  }

  overwrite(position: number, bytes: Uint8Array): void {
    this.#durable.apply({ position, bytes });
    this.#visible.apply({ position, bytes });
  }
}

/** All changes except the end of the last write, from a random sector on. */
function persistAllButEnd(durable: Content, changes: readonly Change[], random: Random): void {
  const last = changes.at(-1);
  for (const change of changes) {
    if (change !== last || change.bytes === null) {
      durable.apply(change);
      continue;
    }
    const sectors = sectorsOf(change);
    for (const piece of sectors.slice(0, Math.floor(random.unit() * (sectors.length + 1))))
      durable.apply(piece);
  }
}

/** For each sector, a random number of the first changes. */
function persistSomeSectors(durable: Content, changes: readonly Change[], random: Random): void {
  const persisted = new Map<number, number>();
  const draw = (sector: number): number => {
    const known = persisted.get(sector);
    if (known !== undefined) return known;
    const drawn = Math.floor(random.unit() * (changes.length + 1));
    persisted.set(sector, drawn);
    return drawn;
  };
  for (const [at, change] of changes.entries()) {
    if (change.bytes === null) {
      if (at < draw(-1)) durable.apply(change);
      continue;
    }
    for (const piece of sectorsOf(change)) {
      if (at < draw(Math.floor(piece.position / sectorBytes))) durable.apply(piece);
    }
  }
}

function sectorsOf({ position, bytes }: Change): Change[] {
  const pieces: Change[] = [];
  if (bytes === null) return pieces;
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + sectorBytes - ((position + at) % sectorBytes));
    pieces.push({ position: position + at, bytes: bytes.subarray(at, end) });
    at = end;
  }
  return pieces;
}

/** Preallocated zeros at the end take no memory. */
class Content {
  length = 0;
  #bytes = new Uint8Array(0);

  read(position: number, length: number): Uint8Array {
    const result = new Uint8Array(Math.max(0, Math.min(length, this.length - position)));
    result.set(this.#bytes.subarray(position, position + result.length));
    return result;
  }

  apply({ position, bytes }: Change): void {
    if (bytes === null) {
      this.#bytes.fill(0, Math.min(position, this.#bytes.length));
      this.length = position;
      return;
    }
    const end = position + bytes.length;
    if (end > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(end, this.#bytes.length * 2, 256));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#bytes.set(bytes, position);
    this.length = Math.max(this.length, end);
  }

  copyFrom(other: Content): void {
    this.#bytes = new Uint8Array(other.#bytes);
    this.length = other.length;
  }
}
