/**
 * Counts the healthy and the expected instances of each service, for the summary that comes with the list of
 * problems.
 */
import { consulServiceName } from '../../../../proto/schema/constants.ts';
import type { ProblemList } from '../../../../proto/schema/rpc/problems.ts';
import type { State } from '../state.ts';
import { removedCount } from './removed-instances.ts';

/**
 * Returns the numbers of healthy and expected instances of each service, sorted by name. `expected` includes
 * instances on stopped hosts, and failed instances that were deregistered. The built-in service `consul` is
 * left out.
 */
export function serviceCounts(state: Readonly<State>): ProblemList['services'] {
  const { catalog, absentNodes } = state;
  const counts = new Map<string, ProblemList['services'][number]>();
  for (const [name, { up, down, maintenance }] of catalog.discovery.all()) {
    counts.set(name, {
      name,
      healthy: up.size,
      expected: up.size + down.size + maintenance.size,
      stopped: 0,
    });
  }
  for (const name of [...absentNodes.values()].flatMap(({ services }) => services)) {
    const { healthy = 0, expected = 0, stopped = 0 } = counts.get(name) ?? {};
    if (name !== consulServiceName)
      counts.set(name, { name, healthy, expected: expected + 1, stopped: stopped + 1 });
  }
  for (const name of state.removedInstances.keys()) {
    const { healthy = 0, expected = 0, stopped = 0 } = counts.get(name) ?? {};
    counts.set(name, { name, healthy, expected: expected + removedCount(state, name), stopped });
  }
  return [...counts.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
