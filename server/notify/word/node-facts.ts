/** Looks up what the title of a problem needs to know about its node. */

import { builtInChecks } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { deliveryCheckId } from '../../../proto/schema/constants.ts';
import { nodeKindOf } from '../../../proto/schema/node-kind.ts';
import type { Problem, ProblemNotifications } from '../../../proto/schema/rpc/problems.ts';
import { withoutEnd } from '../../../proto/text/shorten.ts';
import { instanceName } from '../../../proto/wording/instance-name.ts';
import { type NodeFacts, titleOf, titleText } from '../../../proto/wording/problem-title.ts';
import type { Catalog } from '../../state/catalog/catalog.ts';
import { resultCauseOf } from '../../state/upgrade/result-causes.ts';

/** These checks may measure anything, such as the toner of a printer, so only their name says what fails. */
const measuringTypes = ['snmp', 'script'];

export function nodeFactsOf(
  catalog: Catalog,
  subject: Pick<Problem, 'node' | 'check'> & {
    readonly status?: string;
    readonly service?: string;
    readonly serviceName?: string | undefined;
  },
): NodeFacts {
  const nodeTitle = catalog.titleOf(subject.node);
  const isRemoved = !catalog.node(subject.node) && subject.status === '' && !isBuiltIn(subject.check);
  return {
    ...(isRemoved ? { isNodeRemoved: true } : kindFactsOf(catalog, subject)),
    ...(nodeTitle && { nodeTitle }),
    ...instanceFactsOf(catalog, subject),
  };
}

/**
 * Names the instance if its host has others, and in the message about its removal, when these may be gone too. A
 * problem that outlives its instance, as in a crash loop with new ids, keeps the name of the service.
 */
function instanceFactsOf(
  catalog: Catalog,
  { node, service: id = '', serviceName = '', status }: Parameters<typeof nodeFactsOf>[1],
): NodeFacts {
  if (serviceName === '' || id === '' || id === serviceName) return {};
  const isOneOfSeveral = () =>
    catalog.servicesOf(node).some((other) => other.name === serviceName && other.id !== id);
  const isNamed = catalog.service(node, id) === undefined ? status === '' : isOneOfSeveral();
  return isNamed ? { instance: instanceName(serviceName, id) } : {};
}

/**
 * Returns no facts for a host and its own checks, a removed node, a built-in check or the check of a site,
 * which all have the title of a host. The warning about a tie is the only built-in check with a title of its own.
 */
function kindFactsOf(catalog: Catalog, { node, check }: Pick<Problem, 'node' | 'check'>): NodeFacts {
  const nodeKind = nodeKindOf(catalog.node(node));
  if (check === builtInChecks.disagreement.id) return { nodeKind: 'target', isTie: true };
  if (isBuiltIn(check) || (nodeKind === 'site' && check !== '')) return {};
  const own = catalog.check(node, check);
  if (nodeKind === 'host') {
    if (!own?.serviceId) return {};
    const isOther = ({ id, serviceId }: CheckRow) =>
      serviceId === own.serviceId && id !== check && !isBuiltIn(id);
    return { isMainCheck: !catalog.checksOf(node).some(isOther), keepsService: !affectsDiscovery(own) };
  }
  if (own === undefined || measuringTypes.includes(own.type)) return { nodeKind };
  // A website whose only page fails is down, whatever the check of its certificate says.
  const isMainCheck = catalog
    .checksOf(node)
    .every(({ id, type }) => id === check || isBuiltIn(id) || (type === 'tls' && own.type !== 'tls'));
  return { nodeKind, isMainCheck };
}

function isBuiltIn(check: string): boolean {
  return check.startsWith('_');
}

const notesLengthMax = 500;

/** Returns what the owner of a check has noted, or ''. The notes of a built-in check only explain that check. */
export function notesOf(catalog: Catalog, { node, check }: Pick<Problem, 'node' | 'check'>): string {
  return isBuiltIn(check) ? '' : withoutEnd(catalog.check(node, check)?.notes.trim() ?? '', notesLengthMax);
}

/** Returns the texts of a problem in a list. Only a warning about the servers has no `title`. */
export function listedTitle(
  catalog: Catalog,
  problem: Problem,
): Pick<ProblemNotifications, 'title' | 'nodeTitle' | 'notes'> {
  const facts = nodeFactsOf(catalog, problem);
  const notes = notesOf(catalog, problem);
  const ofNode = {
    ...(facts.nodeTitle !== undefined && { nodeTitle: facts.nodeTitle }),
    ...(notes && { notes }),
  };
  if (problem.kind === 'server' && problem.check !== deliveryCheckId) return ofNode;
  const resultCause = resultCauseOf(problem, facts);
  const title = titleOf({ ...problem, ...facts, resultCause }, problem.status, problem.output);
  if (!problem.isFlapping) return { ...ofNode, title: titleText(title) };
  // "Is flapping" would hide that the host is down now.
  const isDownNow = problem.kind === 'node' && !problem.isPassing;
  if (isDownNow) return { ...ofNode, title: `${titleText(title)} (flapping)` };
  // A flapping problem is also listed while its check passes, so "is down" would be untrue.
  return {
    ...ofNode,
    title:
      titleText({ ...title, phrase: 'is flapping', ...(problem.isPassing && { cause: '' }) }) +
      (title.around ? ' (flapping)' : ''),
  };
}
