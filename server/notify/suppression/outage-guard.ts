/**
 * Detects that a large share of a datacenter, or of the services with one tag, has failed within a short time. That is one problem and
 * not hundreds: it is notified once, and nothing is deregistered automatically while it lasts.
 */
import type { CheckRow, NodeRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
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
  total: number;
  readonly failing: Set<string>;
}

export interface OutageReport {
  /** `members`: names of the failing nodes. */
  readonly begun: ReadonlyArray<{ scope: OutageScope; total: number; members: readonly string[] }>;
  readonly ended: ReadonlyArray<{ scope: OutageScope; total: number; failing: number }>;
}

type Input = Pick<State, 'catalog' | 'nodeExits' | 'outages'>;

/**
 * Which outages begin and end now. Reads the whole catalog, so call it only after failures, or while an outage lasts. It yields after each
 * node, so that other work can run in between.
 */
export function* surveyOutages(
  input: Input,
  settings: OutageSettings,
  nowMs: number,
): Generator<void, OutageReport, void> {
  const { outages } = input;
  const found = new Map<OutageScope, Members>();
  for (const node of input.catalog.nodes()) {
    if (node.state !== 'left') countNode(input, node, nowMs - settings.withinMs, found);
    yield;
  }
  const needed = ({ total }: Members) => Math.max(settings.min, settings.share * total);
  const ended = [...outages.values()].flatMap(({ scope, startMs }) => {
    const { total, failing } = found.get(scope) ?? { total: 0, failing: new Set() };
    const isOver = failing.size < needed({ total, failing: new Set() }) * endShare;
    return isOver || nowMs - startMs > outageMsMax ? [{ scope, total, failing: failing.size }] : [];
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

/** Adds a node to its datacenter and its tags. It counts as failing if it has failed since the outage began, or since `fromMs`. */
function countNode(
  { catalog, nodeExits, outages }: Input,
  node: NodeRow,
  fromMs: number,
  found: Map<OutageScope, Members>,
): void {
  const failures = failuresOf(catalog, node, nodeExits.get(node.name));
  let isExplained = false;
  for (const [scope, failedMs] of outages.size === 0 ? [] : failures) {
    isExplained ||= failedMs >= (outages.get(scope)?.sinceMs ?? Number.POSITIVE_INFINITY);
  }
  for (const [scope, failedMs] of failures) {
    const members = found.get(scope) ?? { total: 0, failing: new Set() };
    if (members.total === 0) found.set(scope, members);
    members.total += 1;
    const sinceMs = outages.get(scope)?.sinceMs ?? (isExplained ? Number.POSITIVE_INFINITY : fromMs);
    if (failedMs >= sinceMs) members.failing.add(node.name);
  }
}

const never = Number.NEGATIVE_INFINITY;

/** When the node last failed as a member of its datacenter and of each tag, Unix milliseconds, or `never`. */
function failuresOf(
  catalog: Catalog,
  node: NodeRow,
  exit: NodeExit | undefined,
): ReadonlyMap<OutageScope, number> {
  const nodeMs = node.state === 'failed' ? (exit?.endedMs[0] ?? 0) : never;
  let anyMs = nodeMs;
  /** By service id. */
  const failedMs = new Map<string, number>();
  for (const check of catalog.checksOf(node.name)) {
    if (!isCritical(check)) continue;
    const changedMs = Date.parse(check.lastChange);
    anyMs = Math.max(anyMs, changedMs);
    failedMs.set(check.serviceId, Math.max(changedMs, failedMs.get(check.serviceId) ?? never));
  }
  const failures = new Map([[scopeOfNode(node), anyMs]]);
  for (const { id, tags } of catalog.servicesOf(node.name)) {
    const serviceMs = Math.max(nodeMs, failedMs.get(id) ?? never);
    for (const tag of tags) {
      const scope = scopeOfTag(tag);
      failures.set(scope, Math.max(serviceMs, failures.get(scope) ?? never));
    }
  }
  return failures;
}

const scopeOfNode = ({ datacenter }: NodeRow): OutageScope => `datacenter ${datacenter}`;
const scopeOfTag = (tag: string): OutageScope => `tag ${tag}`;

function isCritical({ status, type, id }: CheckRow): boolean {
  return status === 'critical' && type !== 'maintenance' && id !== serfHealth;
}

/** The outage to which an alert belongs, or null. */
export function outageOf(
  { catalog, outages }: Pick<State, 'catalog' | 'outages'>,
  alert: Pick<Alert, 'node' | 'service' | 'check' | 'sinceMs'>,
): Outage | null {
  const node = outages.size === 0 ? undefined : catalog.node(alert.node);
  if (node === undefined) return null;
  // A failed node is missing in the tags of all its services.
  const services = catalog
    .servicesOf(node.name)
    .filter(({ id }) => (alert.check === '' ? true : id === alert.service));
  const scopes = [scopeOfNode(node), ...services.flatMap(({ tags }) => tags.map(scopeOfTag))];
  const found = scopes.map((scope) => outages.get(scope)).find((outage) => outage !== undefined);
  return found !== undefined && alert.sinceMs >= found.sinceMs ? found : null;
}
