/**
 * Lists in an alert what it stands for. The list is written once, so a filter selects the beginning and the
 * end of an alert together, also in a replay after the catalog has changed.
 */

import type { Affected, ProblemEvidence } from '../../../proto/schema/event.ts';
import type { Problem, ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import type { ProblemRow } from '../../state/fsm/problems/state.ts';
import { subjectOf } from '../../state/fsm/problems/subject.ts';
import { namedOf, plannedOf } from '../../state/fsm/silences/planned-suppression.ts';
import { siteOf } from '../../state/fsm/sites/members.ts';
import type { State } from '../../state/fsm/state.ts';
import { affectsLevel } from '../../state/fsm/tables/announcements.ts';
import { heldBackBy, instancesLostWith } from '../held-back.ts';
import { instanceSubjects } from '../instance-subjects.ts';

/** Maximum number of characters in the list, which is enough for about 1,000 entries. */
const lengthMax = 128 * 1024;
/** The same for the entries of one node, so that one host cannot fill the list. */
const nodeLengthMax = 32 * 1024;
const servicesMax = 100;

/** Leaves out what is silenced or in maintenance at `wallMs` (Unix milliseconds). */
export function affectedBy(
  state: Readonly<State>,
  problem: Problem,
  wallMs: number,
): Pick<ProblemEvidence, 'Services' | 'Affects' | 'AffectsMore'> {
  const entries = new Map<string, Affected>();
  const lengths = new Map<string, number>();
  let length = 0;
  for (const subject of subjectsBehind(state, problem)) {
    const { node: Node, service: Service, serviceName: ServiceName, check: Check, labels: Labels } = subject;
    const nodeLength = lengths.get(Node) ?? 0;
    if (nodeLength > nodeLengthMax || plannedOf(state, namedOf(subject), wallMs) !== null) continue;
    const entry = {
      Node,
      Service,
      ServiceName,
      Check,
      Site: siteOf(state, Node),
      Tags: [...subject.tags],
      Labels,
    };
    const text = JSON.stringify(entry);
    if (entries.has(text)) continue;
    length += text.length;
    if (length > lengthMax) break;
    lengths.set(Node, nodeLength + text.length);
    entries.set(text, entry);
  }
  const Affects = [...entries.values()];
  const instances = Affects.filter(
    ({ Node, Service, Check }) => Node !== '' && Service !== '' && Check === '',
  );
  const Services = [...new Set(instances.map(({ ServiceName }) => ServiceName))].slice(0, servicesMax);
  const mayList = state.level >= affectsLevel;
  return {
    ...(Services.length > 0 && { Services }),
    ...(mayList && Affects.length > 0 && { Affects }),
    ...(mayList && length > lengthMax && { AffectsMore: true }),
  };
}

function* subjectsBehind(state: Readonly<State>, problem: Problem): Generator<ProblemSubject> {
  const services = new Set([problem.serviceName]);
  const listed = new Set(problem.kind === 'service' ? [] : [variantOf(problem)]);
  for (const failure of [problem, ...heldBackBy(state, problem)]) {
    const own = failure === problem ? [] : [subjectOf(state.catalog, failure.node, failure.check)];
    for (const subject of [...own, ...instancesLostWith(state, failure)]) {
      services.add(subject.serviceName);
      listed.add(variantOf(subject));
      yield subject;
    }
  }
  // A route selects a whole service by the tags and labels of any instance.
  for (const name of services) {
    const row = state.problems.get('')?.get(name);
    if (row?.ended !== null) continue;
    // Of the checks of a service, only the causes of its problem are notified in its place.
    if (name === problem.serviceName && ![row.key, ...row.causes].includes(problem.key)) continue;
    if (!variants.has(row))
      variants.set(
        row,
        new Map([...instanceSubjects(state, row.subject)].map((each) => [variantOf(each), each])),
      );
    for (const [variant, subject] of variants.get(row)!) if (!listed.has(variant)) yield subject;
  }
}

/** The instances of a failed service that differ in tags or labels. Thousands of alerts can need them at once. */
const variants = new WeakMap<ProblemRow, ReadonlyMap<string, ProblemSubject>>();

function variantOf({ serviceName, tags, labels }: ProblemSubject): string {
  return JSON.stringify([serviceName, tags, labels]);
}
