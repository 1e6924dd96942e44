/**
 * Ends the influence of a host on the problems of services, after an operator has revoked the host or limited its services. Instances
 * that are no longer in the catalog would otherwise keep counting as failed.
 */
import { end, momentOf } from './lifecycle.ts';
import { registeredCount } from './removed-instances.ts';
import { instancesOf } from './service-instances.ts';
import { retireService, updateService } from './services.ts';
import { type ProblemChange, rowWithKey } from './state.ts';

/** Forgets the stopped and the deregistered instances that the node had of the services for whose names `fits` is true. */
export function forgetInstances(change: ProblemChange, node: string, fits: (name: string) => boolean): void {
  const { state } = change;
  // Take in the instances that this command has deregistered.
  change.informTables();
  change.markChanged('problems');
  const absent = state.absentNodes.get(node);
  const names = new Set(absent?.services.filter(fits));
  if (absent !== undefined) {
    state.absentNodes.set(node, {
      ...absent,
      services: absent.services.filter((name) => !names.has(name)),
      instances: absent.instances.filter(({ subject }) => !names.has(subject.serviceName)),
    });
  }
  for (const [name, removed] of [...state.removedInstances]) {
    const hosts = removed.hosts.filter((host) => host.node !== node);
    const hadInstance = hosts.length < removed.hosts.length || removed.subject.nodes?.includes(node);
    if (!hadInstance || !fits(name)) continue;
    names.add(name);
    const last = hosts.at(-1);
    if (last === undefined) {
      retireService(change, name, 'operator');
      continue;
    }
    const own = change.catalog.servicesOf(node).filter((row) => row.name === name).length;
    const others = hosts.reduce((sum, { count }) => sum + count, registeredCount(state, name) - own);
    state.removedInstances.set(name, {
      subject: last.subject,
      node: last.node,
      minPassing: last.minPassing,
      expected: Math.min(removed.expected, others),
      causes: removed.causes.filter((key) => rowWithKey(state, key)?.subject.node !== node),
      hosts,
    });
  }
  for (const name of names) {
    const isGone =
      instancesOf(change, name) === undefined &&
      ![...state.absentNodes.values()].some(({ services }) => services.includes(name));
    if (isGone) end(change, state.problems.get('')?.get(name), momentOf(change), '');
    else updateService(change, name);
  }
}
