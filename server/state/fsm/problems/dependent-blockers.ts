/**
 * A critical check of a host keeps all instances on that host out of service discovery. But if it depends on an
 * instance that has failed by itself, it is a consequence of that failure, and not one of its causes.
 */
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { dependenciesOf } from '../../../../proto/schema/check-labels.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Instance } from '../../catalog/discovery.ts';

/** A host writes its own `depends_on`, and must not decide how long each server searches. */
const stepsMax = 200;

/** Returns the checks because of which an instance is down. */
export function causesAmongBlockers(catalog: Catalog, { blockers }: Instance): readonly CheckRow[] {
  const own = blockers.filter(({ serviceId }) => serviceId !== '');
  if (own.length === 0) return blockers;
  const budget = { steps: stepsMax };
  return blockers.filter((check) => check.serviceId !== '' || !dependsOn(catalog, check, own, budget));
}

/** Follows `depends_on` through the critical checks of one host. */
function dependsOn(
  catalog: Catalog,
  start: CheckRow,
  parents: readonly CheckRow[],
  budget: { steps: number },
): boolean {
  const found = new Set([start]);
  // The loop also visits what it adds to `found`.
  for (const row of found) {
    for (const { node, service, check } of dependenciesOf(row)) {
      if (budget.steps-- <= 0) return false;
      if (node !== '' && node !== start.node) continue;
      const next =
        service === ''
          ? [catalog.check(start.node, check)]
          : catalog.checksOf(start.node).filter(({ serviceName }) => serviceName === service);
      if (parents.some(({ id }) => next.some((each) => each?.id === id))) return true;
      for (const each of next) if (each?.status === 'critical') found.add(each);
    }
  }
  return false;
}
