/**
 * Checks the `receivers` of definitions, and finds what a change of definitions or rules leaves without
 * notifications. `rollcall apply` and the web page both ask here.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import type { Dependency } from '../../../proto/schema/check-labels.ts';
import { definitionKindNames, definitionKinds } from '../../../proto/schema/constants.ts';
import type { AppliedDefinitions, DefinitionKind } from '../../../proto/schema/definitions/applied.ts';
import type { NotifyConfig, RouteConfig } from '../../../proto/schema/notify/config.ts';
import {
  defaultReceivers,
  receiversIn,
  restReceivers,
  takesAll,
  writtenRoutes,
} from '../../../proto/schema/notify/routes.ts';
import type { Subject } from '../../notify/decide/routing/route-match.ts';
import { recipientsOf, routesToNobody } from '../../notify/decide/routing/routing.ts';
import { receiverHint } from '../../notify/deliver/sample.ts';
import { agentNodes } from '../../state/fsm/applied/definitions.ts';
import { type AppliedRow, cronCheckId } from '../../state/fsm/applied/state.ts';
import { isSelected } from '../../state/fsm/applied-selection.ts';
import { declared } from '../../state/fsm/causes/declared.ts';
import { member } from '../../state/fsm/causes/member.ts';
import { destinationOf } from '../../state/fsm/notify/destination.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { problemSubjectOf } from '../../state/fsm/problems/subject.ts';
import { withSite } from '../../state/fsm/site-members.ts';
import type { State } from '../../state/fsm/state.ts';
import { cronCheckName, type Plan } from './plan.ts';

type Definition = AppliedDefinitions[DefinitionKind];
type Changes = Pick<Plan, 'given' | 'removed'>;
export type Rules = Pick<NotifyConfig, 'receivers' | 'routes' | 'warningsAfterMs'>;

export const noRules: Rules = { receivers: [], routes: [] };
const listedMax = 100;

export function* storedDefinitions({ applied }: Readonly<State>): Work<Map<AppliedRow, Definition>> {
  const all = new Map<AppliedRow, Definition>();
  for (const row of definitionKinds.flatMap((kind) => [...applied[kind].values()])) {
    const definition = parsedOrNull(row.kind, row);
    if (definition !== null) all.set(row, definition);
    yield;
  }
  return all;
}

/** Returns the names in `receivers`, with or without `!`. */
export function namesIn({ receivers = [] }: Definition): string[] {
  return receivers.map((entry) => entry.replace(/^!/, ''));
}

/** Says which name in `receivers` the rules do not have. Returns null if they have all. */
export function unknownReceiverText(definition: Definition, { receivers }: Rules): string | null {
  const unknown = namesIn(definition).find((name) => !receivers.some((each) => each.name === name));
  return unknown === undefined
    ? null
    : `there is no receiver "${unknown}": ${receiverHint(unknown, receivers)}`;
}

export function placeOf({ kind, name, isFromPage }: AppliedRow): string {
  return `the ${definitionKindNames[kind]} "${name}" ${isFromPage ? 'of the web page' : 'in an applied file'}`;
}

/** Returns the receivers that a route, `default: true` or one of the definitions gives anything. */
export function usedReceivers({ routes }: Rules, definitions: Iterable<Definition>): Set<string> {
  return new Set([...receiversIn(routes), ...[...definitions].flatMap(({ receivers = [] }) => receivers)]);
}

/** Says what a receiver gets, such as `everything` or `3 websites, 1 cron job`. Returns '' for nothing. */
export function shareText(name: string, { routes }: Rules, definitions: Map<AppliedRow, Definition>): string {
  const isDefault = defaultReceivers(routes).includes(name);
  const counts = new Map<string, number>();
  for (const [{ kind }, definition] of definitions) {
    if (!definition.receivers?.includes(isDefault ? `!${name}` : name)) continue;
    const type = 'checks' in definition && definition.checks[0]?.definition.spec.type;
    const noun = type ? (type === 'http' ? 'website' : 'device') : definitionKindNames[kind];
    counts.set(noun, (counts.get(noun) ?? 0) + 1);
  }
  const parts = [...counts].map(([noun, count]) => `${count} ${noun}${count === 1 ? '' : 's'}`);
  const routed = receiversIn(writtenRoutes(routes)).includes(name) ? ['what its routes match'] : [];
  if (!isDefault) return [...parts, ...routed].join(', ');
  const all = restReceivers(routes).includes(name)
    ? [...routed, 'what no route takes'].join(', and ')
    : 'everything';
  return parts.length === 0 ? all : `${all} except ${parts.join(', ')}`;
}

/** Describes each check of a definition for routes. For a fleet check, one of its hosts stands for all. */
export function subjectsOf(state: Readonly<State>, definition: Definition, datacenter: string): Subject[] {
  const { receivers } = definition;
  if ('definition' in definition) {
    const { id, name, labels = {} } = definition.definition;
    const host = agentNodes(state).find((row) => isSelected(definition.select, row));
    const subject = host && withSite(state, problemSubjectOf(state.catalog, host.name, id));
    return subject ? [{ ...subject, checkName: name, labels, receivers }] : [];
  }
  const checks =
    'checks' in definition
      ? definition.checks.map((each) => each.definition)
      : [{ ...definition, id: cronCheckId, name: cronCheckName }];
  const { name: node, meta } = definition;
  const ofNode = withSite(state, { ...problemSubjectOf(state.catalog, node), meta, datacenter, receivers });
  return checks.map(({ id, name, labels = {} }) => ({ ...ofNode, check: id, checkName: name, labels }));
}

/**
 * A route that sends the subject to nobody is a choice. One without `match` was not written for a definition,
 * so people are still told when that loses its receivers.
 */
function reachesNobody(routes: readonly RouteConfig[], subject: Subject, isHost = false): boolean {
  const isChoice = ({ match }: RouteConfig) => isHost || Object.keys(match).length > 0;
  return (
    recipientsOf(routes, subject, 'critical').length === 0 &&
    !routesToNobody(routes, subject, 'critical').some(isChoice)
  );
}

/** Describes the failure of a host for routes. One that was registered over HTTP fails through its checks. */
export function subjectsOfHost(state: Readonly<State>, name: string): Subject[] {
  const { catalog } = state;
  const checks = catalog.node(name)?.external
    ? catalog.checksOf(name).flatMap(({ id }) => (isReservedCheckId(id) ? [] : id))
    : [''];
  return checks.map((id) => withSite(state, problemSubjectOf(catalog, name, id)));
}

/** Returns the parents of the subjects of one node, each once. */
export function parentsOf(state: Readonly<State>, subjects: readonly Subject[]): Dependency[] {
  const all = subjects.flatMap((child) =>
    [declared, member].flatMap((kind) => kind.parents({ state }, child)),
  );
  return [...new Map(all.map((each) => [`${each.node} ${each.service} ${each.check}`, each])).values()];
}

/** Returns the hosts whose failure reaches nobody. */
export function* unroutedHosts(state: Readonly<State>, { routes }: Rules): Work<string[]> {
  // Most rules leave nothing over, and then no check of any host needs to be looked at.
  const sending = routes.filter(({ receivers }) => receivers.length > 0);
  if (takesAll(sending, 'critical')) return [];
  const names: string[] = [];
  for (const { name, appliedAs, state: life } of state.catalog.nodes()) {
    if (life === 'left' || appliedAs === 'targets' || appliedAs === 'cron_jobs') continue;
    const checks = subjectsOfHost(state, name);
    const missed = checks.filter((each) => reachesNobody(routes, each, true)).map(({ check }) => check);
    if (missed.length > 0)
      names.push(...(missed.length < checks.length ? missed.map((id) => `${name}/${id}`) : [name]));
    yield;
  }
  return names.sort();
}

export interface Losses {
  /** The receivers that got something before the change, and get nothing afterwards. */
  readonly receivers: readonly string[];
  /** What reached somebody before, and reaches nobody afterwards. */
  readonly definitions: readonly string[];
  readonly hosts: readonly string[];
  /** What else reaches nobody, among the given definitions, or among everything if the rules are given. */
  readonly others: readonly string[];
  /** The part of `others` that is new. */
  readonly added: readonly string[];
}

/** Compares who is told before and after a change. Without `after`, the rules stay as they are. */
export function* findLosses(
  state: Readonly<State>,
  { given, removed }: Changes,
  datacenter: string,
  before: Rules,
  after = before,
): Work<Losses> {
  const stored = yield* storedDefinitions(state);
  const gone = new Set([...removed, ...given.map((each) => each.before)]);
  const kept = [...stored].flatMap(([row, definition]) => (gone.has(row) ? [] : { before: row, definition }));
  const [definitions, others, added]: [string[], string[], string[]] = [[], [], []];
  for (const { before: row, definition } of after === before ? given : [...given, ...kept]) {
    const old = row && stored.get(row);
    yield;
    // Without `receivers`, routes can tell apart the hosts of a fleet check, so no host stands for all.
    if ('definition' in definition && !definition.receivers && !old?.receivers) continue;
    const all = subjectsOf(state, definition, datacenter);
    const missed = all.filter((each) => reachesNobody(after.routes, each)).map(({ check }) => check);
    if (missed.length === 0) continue;
    const told = old
      ? subjectsOf(state, old, datacenter).filter((each) => !reachesNobody(before.routes, each))
      : [];
    const { name, title = name } = { title: undefined, ...definition };
    const isWhole = missed.length === all.length;
    const names = isWhole
      ? [title === name ? name : `"${title}" (${name})`]
      : missed.map((id) => `${name}/${id}`);
    (told.some(({ check }) => isWhole || missed.includes(check)) ? definitions : others).push(...names);
    if (old === undefined) added.push(...names);
  }
  const hostsAfter = after === before ? [] : yield* unroutedHosts(state, after);
  const needsNoSearch = hostsAfter.length === 0 || isDeepStrictEqual(before.routes, after.routes);
  const hostsBefore = new Set(needsNoSearch ? hostsAfter : yield* unroutedHosts(state, before));
  const usedBefore = usedReceivers(before, stored.values());
  const used = usedReceivers(
    after,
    [...given, ...kept].map(({ definition }) => definition),
  );
  // A renamed receiver still gets its messages.
  const destinations = new Set(
    after.receivers.filter(({ name }) => used.has(name) && !usedBefore.has(name)).map(destinationOf),
  );
  const isLost = (each: Rules['receivers'][number]) =>
    usedBefore.has(each.name) && !used.has(each.name) && !destinations.has(destinationOf(each));
  // Without any receiver, the page and `serverWarningsOf` already say that nobody is notified.
  const hasReceivers = after.receivers.length > 0;
  return {
    receivers: before.receivers.filter(isLost).map(({ name }) => name),
    definitions,
    hosts: hostsAfter.filter((name) => !hostsBefore.has(name)),
    others: hasReceivers ? [...others, ...hostsAfter.filter((name) => hostsBefore.has(name))] : [],
    added: hasReceivers ? added : [],
  };
}

/** Returns one sentence for each list that is not empty, without a capital and a full stop. */
export function lossTexts({
  receivers = [],
  definitions = [],
  hosts = [],
  added = [],
}: Partial<Losses>): string[] {
  const some = (names: readonly string[], one: string, many: string) =>
    names.length === 0
      ? []
      : [`after this change, ${(names.length === 1 ? one : many).replace('%', () => listed(names))}`];
  return [
    ...some(receivers, 'the receiver % gets nothing', 'the receivers % get nothing'),
    ...some([...definitions, ...added], 'a failure of % reaches nobody', 'failures of % reach nobody'),
    ...some(hosts, 'a failure of the host % reaches nobody', 'failures of the hosts % reach nobody'),
  ];
}

/** People must see all that they are asked about, so this lists more than `joinNames`. */
function listed(names: readonly string[]): string {
  const more = names.length > listedMax ? ` and ${names.length - listedMax} more` : '';
  return names.toSorted().slice(0, listedMax).join(', ') + more;
}
