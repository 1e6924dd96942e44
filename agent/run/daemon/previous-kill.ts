/**
 * Finds out from systemd which signal ended the previous process of the agent, and whether memory had run
 * out.
 *
 * The systemd unit and the agent share the folder /run/rollcall. systemd keeps the folder while it restarts
 * the service, and also if the service is stopped during such a restart. The folder is in memory, so nothing
 * in it survives a boot.
 *
 *   last-exit       written by `ExecStopPost=`: a line such as `signal killed KILL`, followed by a copy of `memory.events`
 *   memory.events   a link to the counters of the service's control group, made by the agent
 *   survived        how many processes of the service the kernel had killed for lack of memory while the agent still ran
 *
 * systemd itself reports `oom-kill` only with `OOMPolicy=stop`. That policy would also stop the agent
 * whenever the script of a check uses too much memory. So the agent compares the counters: if the kernel has
 * killed one more process than the agent has survived, and the agent ended by SIGKILL, then that process was
 * the agent.
 */
import { readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { findGroup } from '../../../checks/host/process/cgroup.ts';
import type { ProcessKill } from '../../../proto/schema/absence.ts';

/** A `kill -9` within this time after the kernel has killed a script is mistaken for a lack of memory. */
const countIntervalMs = 5_000;

/**
 * Returns the folder that the systemd unit has made for the agent, or null if the agent was started in
 * another way.
 */
export function runtimeFolder(env = process.env): string | null {
  return env.RUNTIME_DIRECTORY?.split(':').find((path) => basename(path) === 'rollcall') ?? null;
}

/**
 * Reads the record of the previous process and deletes it, so that it explains only one absence. Call it
 * before this process writes to `dataDir`. Resolves with null if no signal ended the previous process, or if
 * that is not known. Never rejects.
 */
export async function takePreviousKill(folder: string, dataDir: string): Promise<ProcessKill | null> {
  const path = join(folder, 'last-exit');
  try {
    const [record, { mtimeMs: endedMs }] = await Promise.all([readFile(path, 'utf8'), stat(path)]);
    await rm(path);
    // Somebody has run an agent by hand since then, so the record is not about the previous process.
    if ((await stat(join(dataDir, 'local'))).mtimeMs > endedMs) return null;
    const [, result, name] = /^(\S+) (?:killed|dumped) ([A-Z][A-Z0-9+]{1,15})$/m.exec(record) ?? [];
    if (name === undefined) return null;
    const survived = Number.parseInt(await readFile(join(folder, 'survived'), 'utf8').catch(() => ''), 10);
    // If a counter is missing, its value is NaN and the comparison is false, so the kill is not attributed to
    // a lack of memory.
    const hasKernelKilled = result === 'oom-kill' || memoryKillsIn(record) > survived;
    return { signal: `SIG${name}`, outOfMemory: name === 'KILL' && hasKernelKilled };
  } catch {
    return null;
  }
}

/**
 * Keeps the file `survived` up to date until the process ends. Call it after `takePreviousKill`, and before
 * the agent moves into a control group of its own. Does nothing on a host without the memory controller of
 * cgroup v2. Never rejects.
 */
export async function countSurvivedKills(folder: string): Promise<void> {
  const [counters, survived] = [join(folder, 'memory.events'), join(folder, 'survived')];
  let saved: number | undefined;
  const save = async () => {
    const count = memoryKillsIn(await readFile(counters, 'utf8'));
    if (!Object.is(count, saved)) await writeFile(survived, `${count}\n`);
    saved = count;
  };
  try {
    for (const path of [counters, survived]) await rm(path, { force: true });
    const group = await findGroup('/proc/self');
    if (group === null) return;
    await symlink(join(group, 'memory.events'), counters);
    await save();
    setInterval(() => save().catch(() => {}), countIntervalMs).unref();
  } catch {
    // Ignore the error. Without this information, the next start of the agent reports only which signal
    // killed it.
  }
}

/** Returns the counter `oom_kill` in the text of a file `memory.events`, or NaN. */
function memoryKillsIn(text: string): number {
  return Number(/^oom_kill (\d+)$/m.exec(text)?.[1]);
}
