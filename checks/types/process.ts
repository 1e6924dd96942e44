/** Checks how many processes of a program run, including those in containers of this host. */
import { FileSystemHangError, type HostFacts } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, critical, passing, warning } from './check-type.ts';
import { type RealPath, runsProgram } from './process-match.ts';
import { accessFiles } from './timeout.ts';

/**
 * How long to wait for the path of a running process. If its file system hangs, the path is compared as it
 * is.
 */
const otherPathTimeoutMs = 1_000;

export function processCheck(
  facts: Pick<HostFacts, 'processes' | 'file'>,
  clock: Clock,
): CheckType<SpecOf<'process'>> {
  return {
    async run({ program, min, max }, context) {
      const processes = await facts.processes();
      const resolve = (path: string, timeoutMs: number) =>
        accessFiles(
          clock,
          { ...context, timeoutMs },
          async (signal) => (await facts.file(path, signal)).path,
        );
      let file = program;
      try {
        if (program.includes('/')) file = await resolve(program, context.timeoutMs);
      } catch (error) {
        if (error instanceof FileSystemHangError) return critical(`Process ${program}: ${error.message}`);
      }
      // Resolve each path only once, because many processes share the same path.
      const paths = new Map([[program, Promise.resolve(file)]]);
      const realPath: RealPath = (path) =>
        paths.getOrInsertComputed(path, () => resolve(path, otherPathTimeoutMs).catch(() => path));
      const matches = await Promise.all(processes.map((each) => runsProgram(each, program, realPath)));
      const count = matches.filter(Boolean).length;
      const expected = max === null ? `at least ${min}` : `${min} to ${max}`;
      const output = `Process ${program}: ${count} running, expected ${expected}`;
      const range = { warning: '', critical: `${min}:${max ?? ''}`, min: 0, max: null };
      const metrics = [{ name: 'count', value: count, unit: '', ...range }];
      if (count >= min && (max === null || count <= max)) return passing(output, { metrics });
      const areSomeHidden = !processes.some(({ pid }) => pid === 1);
      return areSomeHidden && count < min
        ? warning(`${output}; this agent cannot see processes of other users (/proc is mounted with hidepid)`)
        : critical(output, { metrics });
    },
  };
}
