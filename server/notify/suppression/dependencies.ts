/** Whether a failure is the consequence of another one, according to `depends_on`. */
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { type Dependency, dependenciesOf } from '../../../proto/schema/check-labels.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/** Key in the metadata of a node: names of nodes that it depends on, separated by commas. */
export const nodeDependenciesKey = 'depends_on';

/** Dependencies that are looked at for one failure. With more, the failure is notified. */
const visitsMax = 500;

/** What has failed: a check, or a node if `check` is ''. */
export interface Failure {
  readonly node: string;
  readonly check: string;
}

/**
 * The failure at the root: something down that itself depends on nothing that is down. Null if the failure has no such cause, also when
 * failures only depend on each other.
 */
export function causeOf(catalog: Catalog, failure: Failure): Failure | null {
  const seen = new Set([keyOf(failure)]);
  const open = [failure];
  // The list grows while it is read.
  for (const each of open) {
    const causes = dependenciesOfFailure(catalog, each).flatMap((dependency) =>
      failuresOf(catalog, dependency, each.node),
    );
    if (causes.length === 0) return each === failure ? null : each;
    for (const cause of causes) {
      if (seen.has(keyOf(cause))) continue;
      if (seen.size >= visitsMax) return null;
      seen.add(keyOf(cause));
      open.push(cause);
    }
  }
  return null;
}

/** Whether `depends_on` is set for the check or its node. */
export function hasParent(catalog: Catalog, { node, check }: Failure): boolean {
  const ofNode = catalog.node(node)?.meta?.[nodeDependenciesKey] ?? '';
  return ofNode !== '' || dependenciesOf(catalog.check(node, check)).length > 0;
}

function keyOf({ node, check }: Failure): string {
  return JSON.stringify([node, check]);
}

/** A check also depends on its node, and on what that depends on. */
function dependenciesOfFailure(catalog: Catalog, { node, check }: Failure): readonly Dependency[] {
  const row = catalog.node(node);
  const names = (row?.meta?.[nodeDependenciesKey] ?? '').split(',').map((name) => name.trim());
  if (check !== '' && row?.external === false) names.push(node);
  const nodes = names.filter((name) => name !== '').map((name) => ({ node: name, service: '', check: '' }));
  return check === '' ? nodes : [...dependenciesOf(catalog.check(node, check)), ...nodes];
}

/** What makes the dependency count as down; [] while it is up or unknown. */
function failuresOf(catalog: Catalog, dependency: Dependency, ownNode: string): readonly Failure[] {
  const { node, service, check } = dependency;
  if (service !== '') return serviceFailures(catalog, service, node);
  const name = node === '' ? ownNode : node;
  if (check === '') return nodeFailures(catalog, name);
  const row = catalog.check(name, check);
  if (row === undefined) return [];
  return isDown(row) ? [{ node: name, check }] : nodeFailures(catalog, name);
}

/** An external node has no agent, so its own checks show whether it is down. */
function nodeFailures(catalog: Catalog, name: string): readonly Failure[] {
  const row = catalog.node(name);
  if (row === undefined) return [];
  if (!row.external) return row.state === 'failed' ? [{ node: name, check: '' }] : [];
  const failed = catalog.checksOf(name).find((check) => check.serviceId === '' && isDown(check));
  return failed === undefined ? [] : [{ node: name, check: failed.id }];
}

/** One failure of each instance if all of them are down. */
function serviceFailures(catalog: Catalog, name: string, onNode: string): readonly Failure[] {
  const failures: Failure[] = [];
  const nodes = catalog.nodesWithService(name).filter((node) => onNode === '' || node === onNode);
  for (const node of nodes) {
    const [nodeFailure] = nodeFailures(catalog, node);
    for (const { id } of catalog.servicesOf(node).filter((service) => service.name === name)) {
      const failed = catalog.checksOf(node).find((check) => check.serviceId === id && isDown(check));
      const failure = nodeFailure ?? (failed && { node, check: failed.id });
      if (failure === undefined) return [];
      failures.push(failure);
    }
  }
  return failures;
}

function isDown({ status, type }: CheckRow): boolean {
  return status === 'critical' && type !== 'maintenance';
}
