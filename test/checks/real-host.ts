/** A sandbox with real processes of this host, and functions to inspect them. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { hostFacts } from '../../checks/host/host-facts.ts';
import { hostProcesses } from '../../checks/host/process/processes.ts';
import { hostSpawner } from '../../checks/host/process/spawner.ts';
import { Sandbox, type SandboxOptions } from '../../checks/script/sandbox.ts';
import type { RunContext } from '../../checks/types/check-type.ts';
import { scriptCheck } from '../../checks/types/script.ts';
import type { ControlGroup, ScriptProcess } from '../../proto/runtime/check-host.ts';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../proto/runtime/host-random.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { define } from './fakes.ts';

/** A host without control groups. The test process also stays in its own group. */
export const noGroup: ControlGroup = {
  enter: async () => false,
  members: async () => new Set(),
  leave: async () => {},
};

export function realSandbox(options: Partial<SandboxOptions> = {}) {
  const processes = hostProcesses();
  const unmarked: ScriptProcess[] = [];
  const sandbox = new Sandbox({
    spawner: hostSpawner(),
    facts: hostFacts(processes),
    processes,
    group: noGroup,
    clock: hostClock(),
    random: hostRandom(),
    owner: `test-${process.pid}-${Math.random()}`,
    environment: process.env,
    uid: process.getuid?.() ?? 0,
    isInit: false,
    onUnmarkedOrphan: (process) => unmarked.push(process),
    ...options,
  });
  return { sandbox, unmarked, checkType: scriptCheck(sandbox) };
}

export function context(more: Partial<RunContext> = {}): RunContext {
  return {
    checkId: 'test',
    timeoutMs: 60_000,
    outputBytesMax: 4_096,
    signal: new AbortController().signal,
    ...more,
  };
}

export function script(args: string[], keys: object = {}): SpecOf<'script'> {
  return define({ args, interval: '10s', kill_after: '100ms', ...keys }).spec as SpecOf<'script'>;
}

export function shell(text: string, keys: object = {}): SpecOf<'script'> {
  return script(['/bin/sh', '-c', text], keys);
}

let durations = 0;

/** A duration for `sleep` that no other process has, so that the process can be found. */
export function sleepDuration(): string {
  durations += 1;
  return `${1_000 + durations}.${process.pid}`;
}

/** Ids of running processes that have this argument. */
export function pidsWith(argument: string): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'latin1').split('\0').includes(argument);
      } catch {
        return false;
      }
    });
}

/** A file with which tests and scripts signal each other. */
export interface Signal {
  /** Shell commands that give the signal or wait for it. */
  readonly give: string;
  readonly wait: string;
  given(): boolean;
  set(): void;
}

export function signal(): Signal {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-signal-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'given');
  return {
    give: `: >${file}`,
    wait: `until [ -e ${file} ]; do sleep 0.01; done`,
    given: () => existsSync(file),
    set: () => writeFileSync(file, ''),
  };
}

/**
 * Shell commands that start a `sleep` in its own session and continue when it runs. Its process id is `$!`.
 */
export function inOwnSession(sleep: string): string {
  return `setsid ${sleep} & until grep -q "^$! (sleep)" /proc/$!/stat; do sleep 0.01; done`;
}

/** Waits until a condition is true that depends on other processes. Throws after a minute. */
export async function until(what: () => boolean, withinMs = 60_000): Promise<void> {
  const end = Date.now() + withinMs;
  while (!what()) {
    if (Date.now() > end) throw new Error(`did not come true: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

export function openFiles(): number {
  return readdirSync('/proc/self/fd').length;
}
