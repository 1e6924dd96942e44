/** Runs `disk` checks on given answers of the kernel and of the ZFS programs. */
import { expect } from 'vitest';
import type { DiskHost } from '../../../checks/disks/run.ts';
import type { SandboxResult } from '../../../checks/script/sandbox.ts';
import type { CheckResult } from '../../../checks/types/check-type.ts';
import { diskCheck } from '../../../checks/types/disk.ts';
import type { CheckMemory, DiskSpace, MountTable } from '../../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';
import type { Situation } from './situations.ts';

/** What a host has answered at one moment. Files and folders that are not listed do not exist. */
export interface Answers {
  table: MountTable;
  disks: Record<string, DiskSpace | Pick<NodeJS.ErrnoException, 'message' | 'code' | 'path'>>;
  files?: Record<string, string>;
  folders?: Record<string, readonly string[]>;
  /** The output of `zfs` and of `zpool`. */
  programs?: Record<string, string>;
}

/**
 * `mounts` are lines such as `/data ext4 8:1`, and `fstab` are lines such as `/data ext4 noauto`. The device
 * is also the source.
 */
export function tableOf(mounts: string[], fstab: string[] = []): MountTable {
  const flags = {
    root: '/',
    fileSystemOptions: [],
    isImage: false,
    isReadOnly: false,
    isReadOnlyAfterError: false,
  };
  return {
    mounts: mounts
      .map((line) => line.split(' '))
      .map(([path = '', type = '', device = path]) => ({ path, type, device, source: device, ...flags })),
    fstab: fstab
      .map((line) => line.split(' '))
      .map(([path = '', type = '', ...options]) => ({ path, type, options, source: 'source' })),
  };
}

export function diskHost(
  facts: Partial<DiskHost['facts']>,
  clock: VirtualClock,
  answers: Answers = { table: tableOf([]), disks: {} },
): DiskHost {
  return {
    clock,
    facts: {
      bootId: async () => answers.files?.['/proc/sys/kernel/random/boot_id'] ?? '',
      mounts: async () => answers.table,
      async disk(path) {
        const answer = answers.disks[path] ?? { message: 'no such file', code: 'ENOENT' };
        if ('message' in answer) throw Object.assign(new Error(), answer);
        return answer;
      },
      kernelFile: async (path) => answers.files?.[path] ?? '',
      kernelFolders: async (path) => answers.folders?.[path] ?? [],
      ...facts,
    },
    sandbox: {
      async run({ args }) {
        const text = answers.programs?.[`${args[0]} ${args[1]}`] ?? answers.programs?.[args[0]!];
        if (text === undefined) throw new Error(`unexpected run of ${args[0]}`);
        return {
          ok: true,
          result: { timedOut: false, output: Buffer.from(text) },
        } as unknown as SandboxResult;
      },
    },
  };
}

/**
 * Returns a function for the runs of one check. Only the saved memory lasts from run to run, as across
 * restarts.
 */
export function runsOf(disk: string) {
  let saved = '[]';
  return async (answers: Answers, keys: object = {}): Promise<CheckResult> => {
    const { spec } = define({ disk, warning: '85%', critical: '95%', interval: '1m', ...keys });
    const memory: CheckMemory = new Map(JSON.parse(saved));
    const result = await diskCheck(diskHost({}, new VirtualClock(), answers)).run(
      spec as SpecOf<'disk'>,
      context({ memory }),
    );
    saved = JSON.stringify([...memory]);
    return result;
  };
}

/** Returns a text such as `/data critical` for each failing item. */
export function problemsOf({ items }: CheckResult): string[] {
  return items!.filter(({ status }) => status !== 'passing').map(({ name, status }) => `${name} ${status}`);
}

export async function expectVerdicts(
  { named, steps }: Situation,
  recording: readonly Answers[],
): Promise<void> {
  const [runPattern, runNamed] = [runsOf('/mnt/*'), runsOf(named)];
  for (const [at, step] of steps.entries()) {
    const [found, single] = [await runPattern(recording[at]!), await runNamed(recording[at]!)];
    const outputs = [found, ...(found.items ?? [])].map(({ output }) => output).join('\n');
    expect
      .soft([problemsOf(found), single.status], `${step.run}\n${outputs}`)
      .toEqual([step.problems, step.named]);
    if (step.says) expect.soft(outputs).toMatch(step.says);
  }
}
