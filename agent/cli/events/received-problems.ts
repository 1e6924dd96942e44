/**
 * Remembers which problems `rollcall events --open --follow` has passed on. Servers that were restored from a
 * backup no longer know, so a subscriber with a cursor keeps this in a file of its own.
 */
import { createHash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LRUCache } from 'lru-cache';
import { messageOf } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { readJson, writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import {
  verifiedContent,
  withChecksum,
  wrongChecksumText,
} from '../../../proto/runtime/store/json-checksum.ts';
import type { HealthEvent, ProblemEvidence } from '../../../proto/schema/event.ts';
import type { Io } from '../terminal.ts';

/** Number of ends that are remembered. */
const endsMax = 20_000;
/** The changes within this time share one write of the file. */
const saveDelayMs = 1_000;

export class ReceivedProblems {
  /** The newest event of each open problem, by the offset of the problem's beginning. */
  readonly open = new Map<number, HealthEvent>();
  /** The offsets of the newest ends, by `identityOf`. */
  readonly ended = new LRUCache<string, number>({ max: endsMax });
  /** The highest offset of all added events. */
  offset = 0;
  onChange = () => {};

  /** Records that the reader has handled a `problem.*` or `alert.*` event. */
  add(event: HealthEvent): void {
    if (event.To === 'passing') {
      this.open.delete(event.Ref);
      this.ended.set(identityOf(event), event.Offset);
    } else {
      this.open.set(event.Ref || event.Offset, { ...event, Output: '' });
      this.ended.delete(identityOf(event));
    }
    this.offset = Math.max(this.offset, event.Offset);
    this.onChange();
  }

  /** Whether the reader has got any event of the problem that begins with this event. */
  knows(beginning: HealthEvent): boolean {
    return this.open.has(beginning.Offset) || this.ended.has(identityOf(beginning));
  }

  /**
   * Whether the event follows an end that the reader has got. That is not so for events that are read again
   * from an earlier offset.
   */
  isAfterEnd(event: HealthEvent): boolean {
    return event.Offset > (this.ended.peek(identityOf(event)) ?? Number.POSITIVE_INFINITY);
  }
}

/** The offset of the beginning alone is not enough, because a new event log starts at 1 again. */
export function identityOf({ Ref, Offset, Evidence }: HealthEvent): string {
  return `${Ref || Offset} ${(Evidence as ProblemEvidence).ID}`;
}

interface Saved {
  readonly offset: number;
  readonly open: readonly HealthEvent[];
  /** Oldest first. */
  readonly ended: readonly (readonly [string, number])[];
}

/**
 * Fills `received` from the file of this subscription in `~/.local/state/rollcall/cursors`, and saves later
 * changes there. Returns a function that saves the last changes. An error is only printed, because a
 * subscriber must also work on a full disk.
 */
export async function keepInFile(
  received: ReceivedProblems,
  {
    cursor,
    log,
    kinds,
  }: { readonly cursor: string; readonly log: string; readonly kinds: readonly string[] },
  io: Pick<Io, 'env' | 'printError'>,
): Promise<() => Promise<void>> {
  const home = io.env.XDG_STATE_HOME || (io.env.HOME && join(io.env.HOME, '.local', 'state'));
  if (!home) return async () => {};
  // The name of a cursor may contain any character.
  const name = createHash('sha256').update(`${log} ${kinds} ${cursor}`).digest('hex').slice(0, 16);
  const path = join(home, 'rollcall', 'cursors', `${name}.json`);
  const disk = new RealDisk();
  let hasWarned = false;
  const warn = async (error: unknown) => {
    if (hasWarned) return;
    hasWarned = true;
    await io.printError(
      `rollcall: cannot use ${path}: ${messageOf(error)}. If events are lost while this command is stopped, it may miss the end of a problem.\n`,
    );
  };

  const load = async () => {
    const content = await readJson(disk, path);
    if (content === undefined) return;
    const saved = verifiedContent(content) as Saved | undefined;
    if (saved === undefined) throw new Error(wrongChecksumText);
    for (const event of saved.open) received.add(event);
    for (const [identity, offset] of saved.ended) received.ended.set(identity, offset);
    received.offset = saved.offset;
  };
  const write = async () => {
    const { offset, open, ended } = received;
    const saved: Saved = { offset, open: [...open.values()], ended: [...ended].reverse() };
    const bytes = Buffer.from(JSON.stringify(withChecksum({ cursor, ...saved })));
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeFileAtomically(disk, path, bytes, { mode: 0o600 });
  };

  await load().catch(warn);
  /**
   * Set from a change until the write of that change begins, so that at most one write waits for a slow disk.
   */
  let timer: NodeJS.Timeout | undefined;
  let writing = Promise.resolve();
  const save = () => {
    writing = writing.then(async () => {
      if (timer === undefined) return;
      clearTimeout(timer);
      timer = undefined;
      await write().catch(warn);
    });
    return writing;
  };
  received.onChange = () => {
    timer ??= setTimeout(save, saveDelayMs);
  };
  return save;
}
