/** Judges the parents that people have written in `depends_on`, for a host that wants to repair a check. */
import { coveredBy, type Dependency, labelsOf } from '../../../../proto/schema/check-labels.ts';
import type { ParentsVerdict } from '../../../../proto/schema/rpc/parents.ts';
import { nodeDependenciesKey } from '../../catalog/dependents.ts';
import { declared, namedParents, stoppedParents } from './declared.ts';
import { rootOf, waitOf } from './graph.ts';
import type { CauseState, Failure } from './parent-kind.ts';

export function parentsVerdictOf(state: CauseState, child: Failure): ParentsVerdict {
  const { catalog } = state;
  // An agent adds the check of a program by itself. It fails because the program is down, so a restart helps.
  const isProgram = ({ node, check }: Dependency) =>
    node === child.node && coveredBy(labelsOf(catalog.check(node, check))).length > 0;
  const parents = namedParents(catalog, child)
    .filter((parent) => !isProgram(parent))
    .map((parent) => ({ parent, failures: declared.failuresOf!({ state }, parent, child, () => true) }));
  const keyOf = ({ node, check }: Failure) => JSON.stringify([node, check]);
  const written = new Set(parents.flatMap(({ failures }) => failures.map(keyOf)));
  const root = rootOf(state, child, {
    isIgnored: (failure, dependent) => dependent === child && !written.has(keyOf(failure)),
  });
  // An instance on this host may have failed without the servers knowing it yet.
  const isUpElsewhere = (parent: Dependency) =>
    parent.node === '' &&
    catalog
      .nodesWithService(parent.service)
      .some(
        (node) =>
          node !== child.node &&
          declared.failuresOf!({ state }, { ...parent, node }, child, () => true).length === 0,
      );
  return {
    // A host that was shut down holds no message back, but what needs it cannot work either.
    down: root ? nameOf(root.via ?? root.dependency) : (stoppedParents(state, child)[0]?.[0] ?? ''),
    harmless: parents.flatMap(({ parent, failures }) =>
      (failures.length > 0 ? root === null : isUpElsewhere(parent)) ? parent : [],
    ),
    hasNodeParents: Boolean(catalog.node(child.node)?.meta?.[nodeDependenciesKey]),
    verdictMs: waitOf(state, child).verdictMs,
  };
}

function nameOf({ node, service, check }: Dependency): string {
  const part = service === '' ? check && `check ${check}` : `service ${service}`;
  if (part === '') return `node ${node}`;
  return node === '' ? part : `${part} on ${node}`;
}
