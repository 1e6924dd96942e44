/** Judges the parents that people have written in `depends_on`, for a host that wants to repair a check. */
import { coveredBy, type Dependency, labelsOf } from '../../../../proto/schema/check-labels.ts';
import { sameFailureMs } from '../../../../proto/schema/constants.ts';
import type { ParentsVerdict } from '../../../../proto/schema/rpc/parents.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import { declared, namedParents, stoppedParents } from './declared.ts';
import { rootOf, waitOf } from './graph.ts';
import type { CauseState, Failure } from './parent-kind.ts';
import { failedWallMsOf } from './same-failure.ts';

/** What only the host knows. */
interface HostFacts {
  /** When the check has last worked; minus infinity if it never has. */
  readonly workedWallMs: number;
  /** The checks of the host that watch the program which the repair restarts. */
  readonly restarted: readonly string[];
}

/** `remote.failed_after` may be an hour, and every repair would wait that long although its parent works. */
const verdictMsMax = 70_000;

export function parentsVerdictOf(
  state: CauseState,
  child: Failure,
  { workedWallMs, restarted }: HostFacts,
): ParentsVerdict {
  const { catalog } = state;
  // For example, the agent of a database has died, and the database has worked on.
  const isOutlived = (failure: Failure) => workedWallMs > downWallMsOf(state, failure) + sameFailureMs;
  const counts = (failure: Failure) =>
    !isOutlived(failure) && !(failure.node === child.node && restarted.includes(failure.check));
  // An agent adds the check of a program by itself. It fails because the program is down, so a restart helps.
  const isProgram = ({ node, check }: Dependency) =>
    node === child.node && coveredBy(labelsOf(catalog.check(node, check))).length > 0;
  const parents = namedParents(catalog, child)
    .filter((parent) => !isProgram(parent))
    .map((parent) => ({ parent, failures: declared.failuresOf!({ state }, parent, child, () => true) }));
  const keyOf = ({ node, check }: Failure) => JSON.stringify([node, check]);
  const written = new Set(parents.flatMap(({ failures }) => failures.filter(counts).map(keyOf)));
  const root = rootOf(state, child, {
    isIgnored: (failure, dependent) => dependent === child && !written.has(keyOf(failure)),
  });
  // An instance on this host may have failed without the servers knowing it yet. A host without an instance does
  // not need this answer, and must not learn from it which services exist.
  const isUpElsewhere = (parent: Dependency) =>
    parent.node === '' &&
    catalog.servicesOf(child.node).some(({ name }) => name === parent.service) &&
    catalog
      .nodesWithService(parent.service)
      .some(
        (node) =>
          node !== child.node &&
          declared.failuresOf!({ state }, { ...parent, node }, child, () => true).length === 0,
      );
  // A host that was shut down holds no message back, but what needs it cannot work either.
  const [stopped] = stoppedParents(state, child, (node) => counts({ node, check: '' }));
  return {
    down: root ? nameOf(root.via ?? root.dependency) : (stopped?.[0] ?? ''),
    harmless: parents.flatMap(({ parent, failures }) =>
      (failures.length > 0 ? root === null : isUpElsewhere(parent)) ? parent : [],
    ),
    hasNodeParents: Boolean(catalog.node(child.node)?.meta?.[nodeDependenciesKey]),
    verdictMs: Math.min(verdictMsMax, waitOf(state, child).verdictMs),
  };
}

/**
 * Returns since when a parent is down without a break; infinity if that is not known. During maintenance, a parent
 * may be stopped at any time.
 */
function downWallMsOf({ nodeExits, problems }: CauseState, { node, check, maintenance }: Failure): number {
  if (maintenance !== undefined) return Infinity;
  const exit = check === '' ? nodeExits.get(node)?.current : undefined;
  const row = problems.get(node)?.get(check);
  return exit?.goneWallMs ?? (row?.ended === null ? failedWallMsOf(row) : Infinity);
}

function nameOf({ node, service, check }: Dependency): string {
  const part = service === '' ? check && `check ${check}` : `service ${service}`;
  if (part === '') return `node ${node}`;
  return node === '' ? part : `${part} on ${node}`;
}
