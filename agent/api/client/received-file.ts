/**
 * Saves which problems a subscriber with a cursor has got, in `~/.local/state/rollcall/cursors`. Servers that were
 * restored from a backup no longer know.
 */
import { createHash } from 'node:crypto';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import {
  verifiedContent,
  withChecksum,
  wrongChecksumText,
} from '../../../proto/runtime/store/json-checksum.ts';
import { reasonOf } from './errors.ts';
import type { ProblemEvent } from './event-types.ts';
import type { ReceivedProblems, Subscriber } from './received-problems.ts';

/** The changes within this time share one write. The servers take longer to store an acknowledgement. */
const saveDelayMs = 100;

interface Saved {
  readonly log?: string;
  readonly offset: number;
  readonly open: readonly ProblemEvent[];
  /** Oldest first. */
  readonly ended: readonly (readonly [string, number])[];
}

/**
 * Fills `received` from the files of this subscription, and saves later changes there. Returns a function that
 * saves the last changes. An error is only reported, because a subscriber must also work on a full disk.
 */
export async function keepInFile(
  received: ReceivedProblems,
  { name, agents, log, report }: Subscriber,
  env: Readonly<Record<string, string | undefined>>,
): Promise<() => Promise<void>> {
  const folder = () =>
    join(env.XDG_STATE_HOME || join(env.HOME || homedir(), '.local', 'state'), 'rollcall', 'cursors');
  // Restored servers may have new addresses, and servers that were set up anew have a new log. So there is a file
  // for each. The name of a cursor may contain any character.
  const paths = () =>
    [log(), agents].map(
      (key) => `${folder()}/${createHash('sha256').update(`${key} ${name}`).digest('hex').slice(0, 16)}.json`,
    );
  let hasWarned = false;
  const warn = (error: unknown) => {
    if (!hasWarned)
      report(
        `cannot use the file of open alerts, so after a restore of the servers this subscriber may miss that they have ended: ${reasonOf(error)}`,
      );
    hasWarned = true;
  };

  const load = async () => {
    for (const path of paths()) {
      const text = await readFile(path, 'utf8').catch((error) => {
        if (error.code !== 'ENOENT') throw error;
      });
      if (text === undefined) continue;
      const saved = verifiedContent(JSON.parse(text)) as Saved | undefined;
      if (saved === undefined) throw new Error(`${path}: ${wrongChecksumText}`);
      for (const event of saved.open) received.add(event);
      const isSameLog = (saved.log ?? log()) === log();
      for (const [identity, offset] of isSameLog ? saved.ended : []) received.ended.set(identity, offset);
      received.offset = isSameLog ? saved.offset : 0;
      return;
    }
  };
  const write = async () => {
    const { offset, open, ended } = received;
    const saved: Saved = { log: log(), offset, open: [...open.values()], ended: [...ended] };
    const text = JSON.stringify(withChecksum(saved));
    await mkdir(folder(), { recursive: true, mode: 0o700 });
    for (const path of paths()) {
      await writeFile(`${path}.new`, text, { mode: 0o600, flush: true });
      await rename(`${path}.new`, path);
    }
  };

  await load().catch(warn);
  /**
   * Set from a change until the write of that change begins, so that at most one write waits for a slow disk.
   */
  let timer: ReturnType<typeof setTimeout> | undefined;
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
  // The addresses or the log may be new.
  if (received.open.size > 0) received.onChange();
  return save;
}
