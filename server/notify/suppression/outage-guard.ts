/**
 * Detects that a large share of a datacenter, or of the services with one tag, has failed within a short time. That is one problem and
 * not hundreds: it is notified once, and nothing is deregistered automatically while it lasts.
 */

import type { CheckRow, NodeRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { forEachSliced } from '../../../proto/slices/lists.ts';
import type { Work } from '../../../proto/slices/scheduler.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { State } from '../../fsm/state.ts';
import type { NodeExit } from '../../fsm/tables/node-exits.ts';
import type { Outage, OutageScope } from '../../fsm/tables/outages.ts';
import { outagesMax } from '../../fsm/tables/outages.ts';
import type { Alert } from '../notification.ts';

export interface OutageSettings {
  /** From this share on, from 0 to 1. */
  readonly share: number;
  /** At least this number of nodes or services. */
  readonly min: number;
  /** They failed within this time, milliseconds. */
  readonly withinMs: number;
}

export const outageDefaults: OutageSettings = { share: 0.3, min: 5, withinMs: 60_000 };

/** It ends when fewer than this part of the nodes that it needed still fail, or after a day: then it is the normal state. */
const endShare = 0.5;
const outageMsMax = 24 * 3_600_000;

/** The nodes of a datacenter, or those that run a service with a tag. */
interface Members {
  readonly total: number;
  readonly failing: Set<string>;
}

export interface OutageReport {
  /** `members`: names of the failing nodes. */
  readonly begun: ReadonlyArray<{ scope: OutageScope; total: number; members: readonly string[] }>;
  readonly ended: ReadonlyArray<{ scope: OutageScope; total: number; failing: number }>;
}

type Input = Pick<State, 'catalog' | 'nodeExits' | 'outages'>;

/**
 * Which outages begin and end now. It reads the nodes that have a failure, and counts all nodes only for a scope in which enough of them
 * fail. It yields often, so that other work can run in between.
 */
export function* surveyOutages(
  input: Input,
  settings: OutageSettings,
  nowWallMs: number,
): Work<OutageReport> {
  const { catalog, outages } = input;
  const { nodeState, checkStatus } = catalog.lookups;
  const failingByScope = new Map([...outages.keys()].map((scope) => [scope, new Set<string>()]));
  const names = new Set([...nodeState.nodes('failed').keys(), ...checkStatus.nodes('critical').keys()]);
  yield* forEachSliced(names, (name) => {
    const node = catalog.node(name);
    if (node === undefined || node.state === 'left') return;
    for (const scope of failingScopes(input, node, nowWallMs - settings.withinMs))
      failingByScope.set(scope, (failingByScope.get(scope) ?? new Set<string>()).add(name));
  });
  const found = new Map<OutageScope, Members>();
  for (const [scope, failing] of failingByScope) {
    if (failing.size < settings.min && !outages.has(scope)) continue;
    found.set(scope, { total: yield* countNodes(catalog, scope), failing });
  }
  const needed = ({ total }: Members) => Math.max(settings.min, settings.share * total);
  const ended = [...outages.values()].flatMap(({ scope, startWallMs }) => {
    const { total, failing } = found.get(scope) ?? { total: 0, failing: new Set() };
    const isOver = failing.size < needed({ total, failing: new Set() }) * endShare;
    return isOver || nowWallMs - startWallMs > outageMsMax ? [{ scope, total, failing: failing.size }] : [];
  });
  const begun: Array<OutageReport['begun'][number]> = [];
  while (outages.size + begun.length < outagesMax) {
    const large = [...found].filter(([scope, each]) => {
      return !outages.has(scope) && each.failing.size >= needed(each);
    });
    const best = mostSpecific(large);
    if (best === undefined) break;
    const [scope, { total, failing }] = best;
    const members = [...failing].sort();
    begun.push({ scope, total, members });
    // What one outage explains does not count for another one.
    for (const other of found.values()) for (const member of members) other.failing.delete(member);
  }
  return { begun, ended };
}

/**
 * When the service `web` fails on all its nodes, that is an outage of its tag and not of the datacenter. So of those that explain nearly
 * all failures, it is the one of which the largest share fails.
 */
function mostSpecific(
  large: ReadonlyArray<readonly [OutageScope, Members]>,
): readonly [OutageScope, Members] | undefined {
  const most = Math.max(...large.map(([, { failing }]) => failing.size));
  const shareOf = ([, { failing, total }]: readonly [OutageScope, Members]) => failing.size / total;
  return large
    .filter(([, { failing }]) => failing.size >= most * 0.8)
    .toSorted((a, b) => shareOf(b) - shareOf(a) || (a[0] < b[0] ? -1 : 1))[0];
}

/** The datacenter and tags in which the node has failed since their outage began, or since `fromWallMs`. */
function failingScopes(
  { catalog, nodeExits, outages }: Input,
  node: NodeRow,
  fromWallMs: number,
): OutageScope[] {
  const failures = [...failuresOf(catalog, node, nodeExits.get(node.name))];
  const sinceWallMs = (scope: OutageScope, otherwiseWallMs: number) =>
    outages.get(scope)?.sinceWallMs ?? otherwiseWallMs;
  const isExplained = failures.some(([scope, failedWallMs]) => failedWallMs >= sinceWallMs(scope, Infinity));
  return failures
    .filter(
      ([scope, failedWallMs]) => failedWallMs >= sinceWallMs(scope, isExplained ? Infinity : fromWallMs),
    )
    .map(([scope]) => scope);
}

/** Nodes that have left do not count. */
function* countNodes(catalog: Catalog, scope: OutageScope): Work<number> {
  const name = scope.slice(scope.indexOf(' ') + 1);
  const isTag = scope === scopeOfTag(name);
  // The index ignores case.
  const names = isTag ? [...catalog.lookups.serviceTag.nodes(name.toLowerCase()).keys()] : catalog.names();
  let total = 0;
  yield* forEachSliced(names, (each) => {
    const node = catalog.node(each);
    if (node === undefined || node.state === 'left') return;
    const isMember = isTag
      ? catalog.servicesOf(each).some(({ tags }) => tags.includes(name))
      : scopeOfNode(node) === scope;
    if (isMember) total += 1;
  });
  yield;
  return total;
}

const never = Number.NEGATIVE_INFINITY;

/** When the node last failed as a member of its datacenter and of each tag, Unix milliseconds, or `never`. */
function failuresOf(
  catalog: Catalog,
  node: NodeRow,
  exit: NodeExit | undefined,
): ReadonlyMap<OutageScope, number> {
  const nodeWallMs = node.state === 'failed' ? (exit?.current?.goneWallMs ?? 0) : never;
  let anyWallMs = nodeWallMs;
  /** By service id. */
  const failedWallMs = new Map<string, number>();
  for (const check of catalog.checksOf(node.name)) {
    if (!isCritical(check)) continue;
    const changedWallMs = Date.parse(check.lastChange);
    anyWallMs = Math.max(anyWallMs, changedWallMs);
    failedWallMs.set(check.serviceId, Math.max(changedWallMs, failedWallMs.get(check.serviceId) ?? never));
  }
  const failures = new Map([[scopeOfNode(node), anyWallMs]]);
  for (const { id, tags } of catalog.servicesOf(node.name)) {
    const serviceWallMs = Math.max(nodeWallMs, failedWallMs.get(id) ?? never);
    for (const tag of tags) {
      const scope = scopeOfTag(tag);
      failures.set(scope, Math.max(serviceWallMs, failures.get(scope) ?? never));
    }
  }
  return failures;
}

/** Thousands of targets must not hide the loss of all hosts, and some targets that fail are no outage of the datacenter. */
const scopeOfNode = ({ datacenter, appliedAs }: NodeRow): OutageScope =>
  appliedAs?.replace('_', ' ') ?? `datacenter ${datacenter}`;
const scopeOfTag = (tag: string): OutageScope => `tag ${tag}`;

function isCritical({ status, type, id }: CheckRow): boolean {
  return status === 'critical' && type !== 'maintenance' && id !== serfHealth;
}

/** The outage to which an alert belongs, or null. */
export function outageOf(
  { catalog, outages }: Pick<State, 'catalog' | 'outages'>,
  alert: Pick<Alert, 'node' | 'service' | 'check' | 'sinceWallMs'>,
): Outage | null {
  const node = outages.size === 0 ? undefined : catalog.node(alert.node);
  if (node === undefined) return null;
  // A failed node is missing in the tags of all its services.
  const services = catalog
    .servicesOf(node.name)
    .filter(({ id }) => (alert.check === '' ? true : id === alert.service));
  const scopes = [scopeOfNode(node), ...services.flatMap(({ tags }) => tags.map(scopeOfTag))];
  const found = scopes.map((scope) => outages.get(scope)).find((outage) => outage !== undefined);
  return found !== undefined && alert.sinceWallMs >= found.sinceWallMs ? found : null;
}
