/**
 * Finds notification routes that can never match, and route keys that have no effect. Both are errors,
 * because the route's author expects notifications that would never come.
 */
import { isDeepStrictEqual } from 'node:util';
import { matchesGlob, matchesPatterns, splitPatterns } from '../../parse/glob.ts';
import type { Path } from '../../wording/key-path.ts';
import { aliveCheck, checkPattern, shownCheckId } from '../../wording/plain-words.ts';
import { builtInChecks } from '../built-in-checks.ts';
import type { RouteConfig, RouteMatch } from './config.ts';
import type { NotifySettings } from './settings.ts';

/** An error in a route. Its path is relative to the route. */
type RouteError = readonly [path: Path, message: string];

export function* findUnusedKeys(route: NonNullable<NotifySettings['routes']>[number]): Iterable<RouteError> {
  for (const key of ['group_wait', 'group_interval'] as const) {
    if (route[key] !== undefined && route.group === undefined) yield [[key], 'has no effect without group'];
  }
  if (route.timezone !== undefined && route.hours === undefined && route.weekdays === undefined)
    yield [['timezone'], 'has no effect without hours or weekdays'];
  if ((route.escalate_after === undefined) !== (route.escalate_to === undefined))
    yield [[], 'needs both escalate_after and escalate_to, or neither of them'];
  const twice = [route.receiver].flat().find((name) => [route.escalate_to].flat().includes(name));
  if (twice !== undefined)
    yield [
      ['escalate_to'],
      `"${twice}" is notified at once by this route: use repeat, or name another receiver`,
    ];
}

/** Yields the reasons why a notification route, or one of its patterns, can never match. */
export function* findNeverMatching(
  route: RouteConfig,
  earlier: readonly RouteConfig[],
  datacenter: string,
): Iterable<RouteError> {
  const { match, receivers } = route;
  for (const { path, patterns } of fieldsOf(match)) {
    const reason = patternsError(path[0]!, patterns);
    if (reason !== null) yield [['match', ...path], reason];
  }
  if (match.datacenter !== undefined && !matchesPatterns(match.datacenter, [datacenter]))
    yield [['match', 'datacenter'], `the servers are in datacenter ${datacenter}`];
  const reasons = (match.kind ?? ['node', 'check', 'service']).map((kind) => kindError(kind, match));
  if (!reasons.includes(null)) yield [['match'], reasons[0]!];
  const first = receivers.map((name) =>
    earlier.findIndex((each) => each.receivers.includes(name) && includesAll(each, route)),
  );
  const toNobody = earlier.findIndex((each) => each.receivers.length === 0 && includesAll(each, route));
  if (toNobody >= 0)
    yield [[], `routes[${toNobody}] already sends all these problems to nobody, so put that route later`];
  else if (first.length > 0 && !first.includes(-1))
    yield [
      [],
      `routes[${first[0]}] already sends all these problems to ${receivers.join(' and ')}, and the first route wins`,
    ];
}

/**
 * Yields what a written route cannot do, because the default routes send its critical problems to the same
 * receiver anyway. `written` are all written routes, and `defaults` the receivers that get everything.
 */
export function* findOverriddenByDefault(
  route: RouteConfig,
  written: readonly RouteConfig[],
  defaults: readonly string[],
): Iterable<RouteError> {
  if (route.receivers.length === 0) {
    const first = written.findIndex((each) => includesAll(each, route));
    if (written[first] !== route && first >= 0 && fieldsOf(route.match).length > 0)
      yield [[], `routes[${first}] sends all these problems anyway: put the route to nobody before that one`];
  }
  if (route.match.severity?.includes('critical') === false) return;
  // An earlier route for the same problems, such as one with a `delay`, takes the place of the default route.
  const isToldAnyway = (name: string) =>
    defaults.includes(name) &&
    !written.some((each) => each !== route && each.receivers.includes(name) && includesAll(each, route));
  const advice = 'because it has `default: true`: remove that key from the receiver';
  for (const name of route.escalation?.receivers.filter(isToldAnyway) ?? [])
    yield [['escalate_to'], `"${name}" is notified at once, ${advice}`];
  const { delayMs, group, repeatMs, resolved, flapping, escalation } = route;
  const onlySelects = (delayMs ?? group ?? repeatMs ?? escalation) === null && resolved && flapping;
  // Such a route still sends warnings sooner, and its other receivers need it. Its `hours` restrict nothing.
  const isUseless = route.hours !== null || route.match.severity?.includes('warning') === false;
  for (const name of onlySelects && isUseless ? route.receivers.filter(isToldAnyway) : [])
    yield [['receiver'], `"${name}" gets all critical problems at all hours, ${advice}`];
}

/** Returns the names in the routes that the catalog should have. */
export function namesInRoutes(routes: readonly RouteConfig[]) {
  return routes.flatMap(({ match }) =>
    (['node', 'service', 'check'] as const).flatMap((kind) =>
      (match[kind] ?? [])
        .map((pattern) => pattern.replace(/^!/, ''))
        // A wildcard may be meant for later names. Some checks exist only during their problem: the built-in
        // ones, which begin with `_`, and those of single items, such as `disks:/var`.
        .filter((name) => !/^_|[*?:]/.test(name))
        .map((name) => [kind, name] as const),
    ),
  );
}

function patternsError(field: string, patterns: readonly string[]): string | null {
  const { included, excluded } = splitPatterns(patterns);
  for (const pattern of [...included, ...excluded]) {
    if (pattern === '' || pattern.startsWith('!')) return '"!" needs a name after it, such as "!api"';
    if (pattern !== pattern.trim()) return `"${pattern}" begins or ends with a space`;
    // Detect regular expressions written by mistake. The test is stricter for nodes and services, because
    // names of checks, tags and labels are free text.
    const foreignSyntax =
      field === 'node' || field === 'service' ? /^[~=/]|[\^$|,\\[\]{}]|\.\+|(^|-)\.\*/ : /^(\^|=?~|\.[*+])/;
    if (foreignSyntax.test(pattern))
      return `"${pattern}" is compared as a name: patterns have only *, ? and a leading !, and alternatives are a list such as [web, api]`;
  }
  const lost = included.find((pattern) => excluded.some((other) => covers(other, pattern)));
  if (lost !== undefined) return `"${shownCheckId(lost)}" is also excluded`;
  if (field !== 'check') return null;
  const maintenance = included.find((pattern) => /^_(node|service)_maintenance/.test(pattern));
  if (maintenance !== undefined) return 'maintenance mode is not a problem';
  const ids = Object.values(builtInChecks).map(({ id }) => id);
  const unknown = included.find(
    (pattern) => pattern.startsWith('_agent_') && !ids.some((id) => matchesGlob(pattern, id)),
  );
  if (unknown !== undefined) return `there is no built-in check "${unknown}"`;
  if (included.some((pattern) => pattern.startsWith('_server_')))
    return 'routes do not apply to warnings about the servers; they go to on_quorum_loss';
  return null;
}

/**
 * Returns why a route's `match` can never select a failure of this kind (`node`, `check` or `service`), or
 * null if it can.
 */
function kindError(kind: string, match: RouteMatch): string | null {
  const { id, name } = builtInChecks.serfHealth;
  const required = fieldsOf(match)
    .filter(({ patterns }) => !matchesPatterns(patterns, []))
    .map(({ path }) => path[0]);
  if (kind === 'check')
    return match.check?.every((pattern) => checkPattern(pattern) === id)
      ? `${match.check[0]} has the kind node`
      : null;
  if (kind === 'service') {
    const missing = ['node', 'check'].find((field) => required.includes(field));
    return missing === undefined ? null : `the problem of a whole service has no ${missing}`;
  }
  const missing = ['service', 'tag', 'labels'].find((field) => required.includes(field));
  if (missing !== undefined) return `a failed node has no ${missing}; select it by node or meta`;
  if (match.severity?.includes('critical') === false) return 'a failed node is always critical';
  return matchesPatterns(match.check?.map(checkPattern) ?? [], [id, name])
    ? null
    : `the check of a failed node is ${aliveCheck.id}`;
}

/**
 * Whether the notification route `wide` matches every failure that the route `narrow` matches. It detects
 * only simple cases.
 */
function includesAll(wide: RouteConfig, narrow: RouteConfig): boolean {
  if (wide.hours !== null && !isDeepStrictEqual(wide.hours, narrow.hours)) return false;
  const narrowFields = fieldsOf(narrow.match);
  const coversAll = (patterns: string[], others: string[]) =>
    others.every((other) => patterns.some((pattern) => covers(pattern, other)));
  return fieldsOf(wide.match).every(({ path, patterns }) => {
    const outer = splitPatterns(patterns);
    const inner = splitPatterns(
      narrowFields.find((each) => isDeepStrictEqual(each.path, path))?.patterns ?? [],
    );
    if (!coversAll(inner.excluded, outer.excluded)) return false;
    return (
      outer.included.length === 0 || (inner.included.length > 0 && coversAll(outer.included, inner.included))
    );
  });
}

/** Whether `pattern` matches every name that `other` matches. */
function covers(pattern: string, other: string): boolean {
  return pattern === other || (!pattern.includes('?') && matchesGlob(pattern, other));
}

function fieldsOf({
  labels = {},
  meta = {},
  ...fields
}: RouteMatch): Array<{ path: string[]; patterns: readonly string[] }> {
  return [
    ...Object.entries(fields).map(([name, patterns]) => ({
      path: [name],
      patterns: name === 'check' ? patterns.map(checkPattern) : patterns,
    })),
    ...Object.entries(labels).map(([name, patterns]) => ({ path: ['labels', name], patterns })),
    ...Object.entries(meta).map(([name, patterns]) => ({ path: ['meta', name], patterns })),
  ];
}
