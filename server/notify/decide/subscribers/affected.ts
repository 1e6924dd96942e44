/**
 * Lists in an `alert.*` event what else is affected and gets no alert of its own, such as the hosts of a
 * failed site. Entries are only ever added, so a filter that has selected an alert also selects its end, even
 * in a replay after the catalog has changed.
 */

import { affectedKey, everything } from '../../../../proto/schema/affected.ts';
import type { Affected, ProblemEvidence } from '../../../../proto/schema/event.ts';
import type { Problem, ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import { cutOffWith } from '../../../state/fsm/causes/graph.ts';
import { problemSubjectOf } from '../../../state/fsm/problems/subject.ts';
import { namedOf, plannedOf } from '../../../state/fsm/silences/planned-suppression.ts';
import { siteOf, siteOrMetaOf, withSite } from '../../../state/fsm/site-members.ts';
import { decisiveCauses } from '../reasons/service-causes.ts';
import type { Pass } from '../reconcile/pass.ts';
import { instanceSubjects, instancesLostWith } from '../routing/instance-subjects.ts';

/** Maximum number of characters in the list, which is enough for about 1,000 entries. */
const lengthMax = 64 * 1024;
/** The same for the entries of one node, so that one host cannot fill the list. */
const nodeLengthMax = 32 * 1024;
const servicesMax = 100;

/**
 * Returns in `Affects` the entries that `listed` lacks, except what is silenced or in maintenance. `heldKeys`
 * are the keys of the problems that have no alert because of this problem.
 */
export function affectedBy(
  pass: Pass,
  problem: Problem,
  heldKeys: Iterable<string>,
  listed: readonly Affected[] = [],
): Pick<ProblemEvidence, 'Services' | 'Affects'> {
  const { state } = pass.input;
  const lost = [problem, ...cutOffWith(state, problem)].flatMap((each) => instancesLostWith(state, each));
  const Services = [...new Set(lost.map(({ serviceName }) => serviceName))].slice(0, servicesMax);
  const entries = new Map<string, Affected>();
  const lengths = new Map<string, number>();
  let length = 0;
  const add = (entry: Affected) => {
    const key = affectedKey(entry);
    if (entries.has(key)) return;
    entries.set(key, entry);
    length += key.length;
    lengths.set(entry.Node, (lengths.get(entry.Node) ?? 0) + key.length);
  };
  listed.forEach(add);
  for (const subject of length > lengthMax ? [] : subjectsBehind(pass, problem, lost, heldKeys)) {
    const { node: Node, service: Service, serviceName: ServiceName, check: Check, labels: Labels } = subject;
    const isNodeFull = Node !== '' && (lengths.get(Node) ?? 0) > nodeLengthMax;
    if (isNodeFull || plannedOf(state, namedOf(subject), pass.now.wallMs) !== null) continue;
    const Site = subject.site ?? siteOrMetaOf(state, Node);
    add({ Node, Service, ServiceName, Check, Site, Tags: [...subject.tags], Labels });
    if (length > lengthMax) break;
  }
  if (length > lengthMax) add(everything);
  const Affects = [...entries.values()].slice(listed.length);
  if (Services.length > 0) return { Services, Affects };
  return Affects.length > 0 ? { Affects } : {};
}

function* subjectsBehind(
  pass: Pass,
  problem: Problem,
  lost: readonly ProblemSubject[],
  heldKeys: Iterable<string>,
): Generator<ProblemSubject> {
  const { state } = pass.input;
  const held = [...heldKeys].sort().flatMap((key) => pass.newest(key) ?? []);
  const services = [problem, ...held].filter(({ kind }) => kind === 'service');
  const down = new Set(services.map(({ serviceName }) => serviceName));
  for (const { node, check } of cutOffWith(state, problem))
    yield problemSubjectOf(state.catalog, node, check);
  for (const instance of lost) {
    // If the service of a failed host survives elsewhere, no route by tag or label is notified.
    const isRouted = instance.node !== problem.node || down.has(instance.serviceName);
    yield isRouted ? instance : { ...instance, tags: [], labels: {} };
  }
  yield* held.filter(({ kind }) => kind !== 'service');
  for (const service of services) {
    const instances = lost.filter(({ serviceName }) => serviceName === service.serviceName);
    // The instances in other failed sites belong to the alerts of those sites.
    if (instances.some(({ node }) => node !== problem.node)) continue;
    // A route selects a whole service by any instance. Whoever selects one of its causes has that alert.
    const causes = service === problem ? [] : decisiveCauses(pass, service);
    const told = [...instances, ...causes].map((each) => withSite(state, each));
    const variants = new Set(told.map(variantOf));
    for (const each of distinctInstances(pass, service)) {
      if (variants.has(variantOf(each))) continue;
      const isOfOtherAlert =
        each.site !== siteOf(state, problem.node) && told.some(({ site }) => site === each.site);
      yield isOfOtherAlert ? { ...each, site: '' } : each;
    }
  }
}

const instancesByRow = new WeakMap<object, readonly ProblemSubject[]>();

/**
 * Returns the instances that differ in tags, labels or site. They are cached, because there can be thousands.
 */
function distinctInstances({ input, before }: Pass, service: Problem): readonly ProblemSubject[] {
  const row = before.problems.get(service.id) ?? service;
  if (!instancesByRow.has(row)) {
    const all = [...instanceSubjects(input.state, service)];
    instancesByRow.set(row, [...new Map(all.map((each) => [variantOf(each), each])).values()]);
  }
  return instancesByRow.get(row)!;
}

function variantOf({ serviceName, tags, labels, site = '' }: ProblemSubject): string {
  return JSON.stringify([serviceName, tags, labels, site]);
}
