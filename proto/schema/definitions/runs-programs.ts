/** Check types that run a program from the definition. They are disabled by default. */
import type { CheckTypeName } from './check-types.ts';

const names: ReadonlySet<CheckTypeName> = new Set(['docker', 'script'] satisfies CheckTypeName[]);

export function runsPrograms(name: CheckTypeName): boolean {
  return names.has(name);
}

/**
 * Whether an API client may register this type only with `enable_script_checks`. A `container` check runs no
 * program, but it uses the agent's access to a container engine, or to any other Unix socket that the
 * definition names. A `kubernetes` check uses the agent's access to a cluster.
 */
export function isRestrictedInApi(name: CheckTypeName): boolean {
  return runsPrograms(name) || name === 'container' || name === 'kubernetes';
}
