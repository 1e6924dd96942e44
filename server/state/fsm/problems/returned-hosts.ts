/**
 * Corrects the problems of services by what a host reports when it returns: when it really went down, and the
 * results that its agent could not deliver before.
 */
import { healthOn, views } from '../../catalog/health.ts';
import type { Change } from '../change.ts';
import { estimateOf } from '../estimates.ts';
import { ownFactsOf } from './host-facts.ts';
import { deregisteredMs, keepEndedMs, put } from './lifecycle.ts';
import type { GoneNodes } from './nodes.ts';
import { type ProblemChange, type ProblemRow, type ProblemsState, rowWithKey } from './state.ts';

type ReturnChange = Change<ProblemsState & Partial<GoneNodes>>;

/** Each host that returns reads all instances of its services, so larger services keep their times. */
const instancesMax = 100;

/** Call it before the problems of the node take in its return. */
export function onHostReturned(change: Change<ProblemsState & GoneNodes>, node: string): void {
  redateServices(change, node);
  awaitRegistration(change, change.state.absentNodes.get(node)?.services ?? []);
}

/**
 * If the problem of a service began with the estimated failure of a host, lets it begin when the last of its
 * instances really went down.
 */
function redateServices(change: Change<ProblemsState & GoneNodes>, node: string): void {
  const { state, catalog } = change;
  if (state.nodeExits.get(node)?.past[0]?.reported === undefined) return;
  for (const name of new Set(catalog.servicesOf(node).map(({ name }) => name))) {
    const row = state.problems.get('')?.get(name);
    // `catalog.discovery` shows the state before the current command.
    const { up = [], down = [] } = catalog.discovery.of(name) ?? {};
    if (row === undefined || catalog.lookups.serviceName.count(name) > instancesMax) continue;
    if (estimateOf(state, row.subject, row.sinceWallMs) === undefined) continue;
    const timesWallMs = [...up, ...down].map((instance) => downSince(change, instance.row, row.sinceWallMs));
    const sinceWallMs = Math.max(...timesWallMs);
    if (timesWallMs.length > 0 && sinceWallMs < row.sinceWallMs)
      put(change, { ...row, sinceWallMs, criticalSinceWallMs: sinceWallMs });
  }
}

/** Returns since when an instance had been down at `atWallMs`, or Infinity if it was not, or that is unknown. */
function downSince(
  { state }: Change<ProblemsState & GoneNodes>,
  { node, id }: { readonly node: string; readonly id: string },
  atWallMs: number,
): number {
  // The time of a problem may come from an event, which has only whole milliseconds.
  const absence = state.nodeExits
    .get(node)
    ?.past.find(({ goneWallMs, returnedWallMs }) => goneWallMs - 1 < atWallMs && atWallMs < returnedWallMs);
  if (absence !== undefined) return (absence.reported ?? absence).goneWallMs;
  const health = healthOn(ownFactsOf(state, node), views.problems)(id);
  return (health.isBlocked ? health.sinceWallMs : null) ?? Infinity;
}

/**
 * Keeps the problems of these services open until the agent has registered them again. The agent first sends
 * its old results, and a recovery among them would otherwise end the problem as if the service were removed.
 */
function awaitRegistration(change: ProblemChange, names: readonly string[]): void {
  for (const name of new Set(names)) {
    const row = change.state.problems.get('')?.get(name);
    if (row?.paused === 'deregistered')
      put(change, { ...row, expiresClusterMs: change.state.clusterMs + deregisteredMs });
  }
}

/**
 * For a service that has a healthy instance again: returns when it recovered, if that was before its host went
 * down, and the servers have learned of it only since.
 */
export function recoveryBeforeExit(change: ReturnChange, problem: ProblemRow): number | undefined {
  if (problem.paused === '' || problem.causes.length === 0) return undefined;
  const timesWallMs = problem.causes.map((key) => {
    const cause = rowWithKey(change.state, key);
    if (cause?.ended?.status !== 'passing') return Infinity;
    const { subject, ended, expiresClusterMs } = cause;
    const learnedClusterMs = expiresClusterMs! - keepEndedMs;
    const isLate = learnedClusterMs > (change.state.nodeExits?.get(subject.node)?.clusterMs ?? Infinity);
    return isLate && isBeforeExit(change, subject.node, ended.atWallMs) ? ended.atWallMs : Infinity;
  });
  const wallMs = Math.max(...timesWallMs);
  return Number.isFinite(wallMs) ? wallMs : undefined;
}

function isBeforeExit({ state }: ReturnChange, node: string, wallMs: number): boolean {
  return wallMs < (state.nodeExits?.get(node)?.past[0]?.goneWallMs ?? 0);
}
