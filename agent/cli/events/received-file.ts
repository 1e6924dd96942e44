/**
 * Saves which problems `rollcall events --open --follow` has passed on. Servers that were restored from a
 * backup no longer know, so a subscriber with a cursor keeps this in a file of its own.
 */
import { createHash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { readJson, writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import {
  verifiedContent,
  withChecksum,
  wrongChecksumText,
} from '../../../proto/runtime/store/json-checksum.ts';
import type { ProblemEvent } from '../../api/client/event-types.ts';
import type { ReceivedProblems } from '../../api/client/received-problems.ts';
import type { Io } from '../terminal.ts';

/** The changes within this time share one write of the file. */
const saveDelayMs = 1_000;

interface Saved {
  readonly offset: number;
  readonly open: readonly ProblemEvent[];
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
    const saved: Saved = { offset, open: [...open.values()], ended: [...ended] };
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
