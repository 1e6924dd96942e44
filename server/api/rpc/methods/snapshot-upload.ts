/**
 * Keeps a snapshot in the leader's memory while an operator looks at what its restore would change. Until then
 * nothing enters the Raft log, so a dry run or a damaged file leaves no trace. A server has one upload at a time.
 * Losing it is harmless, because its sender still has the file.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Clock, Timer } from '../../../../proto/runtime/host.ts';
import { isCompared } from '../../../leader/restore-changes.ts';
import type { StateRecord } from '../../../state/fsm/core-state.ts';
import { restoreIdleMs } from '../../../state/fsm/restore-table.ts';
import type { MethodContext } from './context.ts';

interface Received {
  readonly id: string;
  /** The validated pieces, as they go into the Raft log. */
  readonly pieces: Uint8Array[];
  /** The records that the comparison needs; null once the upload has ended. */
  compared: StateRecord[] | null;
}

class SnapshotUpload {
  readonly #clock: Clock;
  #received: Received | null = null;
  #expiry: Timer | null = null;

  constructor({ clock, stopping }: MethodContext) {
    this.#clock = clock;
    stopping.addEventListener('abort', () => this.#keep(null));
  }

  /** Adds a piece, unless it has arrived before. The first piece of an upload replaces any other upload. */
  add(id: string, number: number, check: () => { records: StateRecord[]; bytes: Uint8Array }): void {
    const isNew = number === 1 && this.#received?.id !== id;
    const received = isNew ? { id, pieces: [], compared: [] } : this.#find(id);
    const { pieces, compared }: Received = received;
    if (number <= pieces.length) return;
    if (compared === null || number > pieces.length + 1) throw lost();
    const { records, bytes } = check();
    // The bytes are copied, because they are a view that would keep a much larger buffer in memory.
    pieces.push(new Uint8Array(bytes));
    compared.push(...records.filter(isCompared));
    this.#keep(received);
  }

  /** Marks the upload as whole, and returns the records for the comparison. */
  end(id: string): StateRecord[] {
    const received = this.#find(id);
    const { compared } = received;
    if (compared === null) throw lost();
    received.compared = null;
    return compared;
  }

  /** Returns the pieces of an upload that has ended, and forgets it. */
  take(id: string): Uint8Array[] {
    const { pieces, compared } = this.#find(id);
    if (compared !== null) throw lost();
    this.#keep(null);
    return pieces;
  }

  #find(id: string): Received {
    if (this.#received?.id !== id) throw lost();
    return this.#received;
  }

  #keep(received: Received | null): void {
    this.#received = received;
    this.#expiry?.cancel();
    this.#expiry = received && this.#clock.after(restoreIdleMs, () => this.#keep(null));
  }
}

const uploads = new WeakMap<MethodContext, SnapshotUpload>();

export function uploadOf(context: MethodContext): SnapshotUpload {
  return uploads.getOrInsertComputed(context, () => new SnapshotUpload(context));
}

function lost(): ExpectedError {
  const text =
    'the leader does not have this upload: it has expired or was replaced, or the leader has changed';
  return new ExpectedError('NOT_FOUND', text);
}
