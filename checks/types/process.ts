/** Checks how many processes of a program run, including those in containers of this host. */
import type { HostFacts } from '../../proto/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, critical, passing, warning } from './check-type.ts';
import { type RealPath, runsProgram } from './process-match.ts';

export function processCheck(facts: Pick<HostFacts, 'processes' | 'file'>): CheckType<SpecOf<'process'>> {
  return {
    async run({ program, min, max }) {
      const processes = await facts.processes();
      const realPath = cachedRealPath(facts);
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

/** Returns a `RealPath` that resolves each path only once, because many processes share the same path. */
function cachedRealPath(facts: Pick<HostFacts, 'file'>): RealPath {
  const cache = new Map<string, Promise<string>>();
  return (path) => {
    const resolving =
      cache.get(path) ??
      facts.file(path).then(
        (file) => file.path,
        () => path,
      );
    cache.set(path, resolving);
    return resolving;
  };
}
