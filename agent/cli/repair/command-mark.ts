/**
 * Marks the command of an attempt with a variable, by which it can be found in `/proc` after the process of the
 * attempt was killed. A process id that the agent has stored would not do: root must not kill what a caller of the
 * API has named.
 */
import { readdir, readFile } from 'node:fs/promises';
import { readStat } from '../lock/process-table.ts';

export interface AttemptName {
  readonly check: string;
  /** What the agent calls this attempt. */
  readonly id: number;
}

export interface FoundCommand {
  readonly groupId: number;
  /** Whether the process of its attempt has ended, so that nothing keeps its timeout. */
  readonly isOrphan: boolean;
}

/** Its value is `CHECK ATTEMPT PID-OF-THE-ATTEMPT PID-OF-THE-COMMAND`. */
const variable = 'ROLLCALL_ATTEMPT';

/** Shell code that completes the mark, and runs its arguments. What the command starts has another process id. */
export const markScript = `${variable}="$${variable} $$"; exec "$@"`;

/** Returns the environment for `markScript`, in the process of the attempt. */
export function markedEnv({ check, id }: AttemptName): NodeJS.ProcessEnv {
  return { ...process.env, [variable]: `${check} ${id} ${process.pid}` };
}

/** Resolves with undefined if the command has ended, or if there is no `/proc`. */
export async function findCommand({ check, id }: AttemptName): Promise<FoundCommand | undefined> {
  const prefix = `${variable}=${check} ${id} `;
  const names = await readdir('/proc').catch(() => []);
  for (const pid of names.filter((name) => /^\d+$/.test(name))) {
    const environ = await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '');
    const mark = environ.split('\0').find((entry) => entry.startsWith(prefix));
    const [attemptPid, commandPid] = mark?.slice(prefix.length).split(' ') ?? [];
    if (commandPid !== pid) continue;
    const [command, attempt] = [readStat(pid), readStat(`${Number(attemptPid)}`)];
    // A process that is younger than the command has only got the same id.
    const isWatched = attempt.state !== 'Z' && attempt.startTicks <= command.startTicks;
    return { groupId: command.groupId, isOrphan: !isWatched };
  }
  return undefined;
}

export function killGroup(groupId: number): void {
  try {
    // The groups 0 and 1 would mean this process, and all processes.
    if (groupId > 1) process.kill(-groupId, 'SIGKILL');
  } catch {
    // The process group has already ended.
  }
}
