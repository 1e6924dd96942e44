/**
 * Tells the person who applies `notify` which open problems get other receivers, and what will not work as
 * written.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { destinationName } from '../../../proto/schema/notify/applied.ts';
import type { NotifyConfig, RouteConfig } from '../../../proto/schema/notify/config.ts';
import { namesInRoutes } from '../../../proto/schema/notify/route-mistakes.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { Rerouted } from '../../../proto/schema/rpc/applied.ts';
import type { NotifyFindings } from '../../../proto/schema/rpc/notify.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { shownCheckName } from '../../../proto/wording/plain-words.ts';
import { nodeAdvice, spellingAdvice } from '../../../proto/wording/suggest.ts';
import { allRules, findingTexts } from '../../notify/applied/findings.ts';
import { instanceSubjects } from '../../notify/decide/routing/instance-subjects.ts';
import { forRoutes, namedReceivers } from '../../notify/decide/routing/named-receivers.ts';
import { recipientsOf, serviceRecipientsOf } from '../../notify/decide/routing/routing.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Plan } from './plan.ts';
import {
  type Losses,
  lossTexts,
  namesIn,
  placeOf,
  type Rules,
  storedDefinitions,
  unknownReceiverText,
} from './who-is-told.ts';

const listedMax = 100;

/**
 * Compares the receivers of the open problems under two sets of routes, including escalations and all hours.
 */
export function* findRerouted(
  state: Readonly<State>,
  open: readonly Problem[],
  { changed }: Plan,
  routes: Record<'before' | 'after', readonly RouteConfig[]>,
): Work<Rerouted> {
  const problems: Array<Rerouted['problems'][number]> = [];
  const replacements = new Map(changed.map(({ before, definition }) => [before, definition]));
  for (const problem of open) {
    const { kind, node, serviceName: service, check, severity } = problem;
    // Routes do not apply to the warnings about the servers.
    if (kind === 'server') continue;
    const receiversBy = (list: readonly RouteConfig[], named?: readonly string[]) => {
      const subject = forRoutes(state, problem, named);
      const recipients =
        kind === 'service'
          ? serviceRecipientsOf(list, subject, instanceSubjects(state, problem))
          : recipientsOf(list, subject, severity);
      return [...new Set(recipients.map(({ receiver }) => receiver))].sort();
    };
    const before = receiversBy(routes.before);
    const after = receiversBy(routes.after, namedReceivers(state, problem, replacements));
    if (before.join() !== after.join()) problems.push({ node, service, check, before, after });
    yield;
  }
  // List first the problems that lose all receivers, because the list is cut off.
  problems.sort((a, b) => Number(a.after.length > 0) - Number(b.after.length > 0));
  return { count: problems.length, problems: problems.slice(0, listedMax) };
}

/** Warns about the names in routes that neither the catalog nor the definitions of this `apply` have. */
export function findUnknownRouteNames(
  state: Readonly<State>,
  plan: Plan,
  routes: readonly RouteConfig[],
): Work<string[]> {
  return findUnknownNames(state, plan, 'notify.routes', namesInRoutes(routes));
}

/** Warns about the names under `key` that are neither in the catalog nor in this `apply`. */
export function* findUnknownNames(
  { catalog, absentNodes }: Readonly<State>,
  { given }: Plan,
  key: 'notify.routes' | 'status_page.groups',
  used: ReadonlyArray<readonly ['node' | 'service' | 'check', string]>,
): Work<string[]> {
  if (used.length === 0) return [];
  const known = { node: new Set(absentNodes.keys()), service: new Set<string>(), check: new Set<string>() };
  for (const { kind, definition } of given) {
    const checks = kind === 'fleet_checks' ? [definition] : kind === 'targets' ? definition.checks : [];
    for (const { definition: check } of checks) known.check.add(check.id).add(check.name);
    if (kind !== 'fleet_checks') known.node.add(definition.name);
  }
  for (const node of [...catalog.names()]) {
    known.node.add(node);
    for (const { id, name } of catalog.servicesOf(node)) {
      known.service.add(name);
      // Only a route can also name a service by its id.
      if (key === 'notify.routes') known.service.add(id);
    }
    for (const { id, name } of catalog.checksOf(node))
      known.check.add(id).add(name).add(shownCheckName(name));
    yield;
  }
  const warnings = new Set<string>();
  for (const [kind, name] of used.filter(([kind, name]) => !known[kind].has(name)).slice(0, listedMax)) {
    const advice =
      kind === 'service' && known.node.has(name) ? nodeAdvice(name) : spellingAdvice(name, known[kind]);
    warnings.add(`${key}: there is no ${kind} "${name}": ${advice}`);
    yield;
  }
  return [...warnings];
}

/**
 * Throws BAD_REQUEST if a definition would name a receiver that `after` does not have. A stored name that
 * is already unknown stops no other change.
 */
export function* requireNamedReceivers(
  state: Readonly<State>,
  { given, removed }: Pick<Plan, 'given' | 'removed'>,
  before: Rules,
  after: Rules,
): Work<void> {
  const counts = { fleet_checks: 0, targets: 0, cron_jobs: 0 };
  for (const { kind, definition } of given) {
    const at = `${kind}[${counts[kind]++}].receivers`;
    const text = unknownReceiverText(definition, after);
    if (text !== null) throw new ExpectedError('BAD_REQUEST', `${at}: ${text}`);
  }
  const gone = new Set([...removed, ...given.map((each) => each.before)]);
  const left = new Set(after.receivers.map(({ name }) => name));
  const stored = yield* storedDefinitions(state);
  for (const [row, definition] of stored) {
    const name = namesIn(definition).find(
      (each) => !left.has(each) && before.receivers.some((old) => old.name === each),
    );
    if (name !== undefined && !gone.has(row)) throw stillNamed(placeOf(row), name, row.isFromPage);
  }
}

/** Returns the error for the removal of a receiver that `place` names. */
export function stillNamed(place: string, name: string, isFromPage = false): ExpectedError {
  // Without --prune, `apply` refuses to take the last use from a receiver.
  const advice = isFromPage
    ? `first change that on the page, or run \`rollcall remove receiver ${name}\``
    : 'first remove the name there, and apply all your files with --prune. `rollcall export --only-files` prints them as one file';
  return new ExpectedError('BAD_REQUEST', `${place} names the receiver "${name}": ${advice}`);
}

/**
 * Returns the warnings of an `apply` about what is left without notifications. Throws BAD_REQUEST instead if
 * a receiver or a definition loses all of them without `prune`.
 */
export function lossWarnings(
  losses: Losses,
  { prune, dryRun }: { prune: boolean; dryRun: boolean },
): string[] {
  const texts = lossTexts({ ...losses, added: [] });
  if (!prune && losses.receivers.length + losses.definitions.length > 0) {
    const advice =
      'If that is intended, apply all your files with --prune. Otherwise start from what `rollcall export` prints, because `routes` and `receivers` replace the stored lists';
    if (!dryRun)
      throw new ExpectedError('BAD_REQUEST', `nothing was applied: ${texts.join('; ')}. ${advice}`);
    texts.push(`this change will be refused. ${advice}`);
  }
  if (losses.others.length === 0) return texts;
  return [
    ...texts,
    `no receiver is notified of a failure of ${joinNames(losses.others.toSorted())}: unless that is intended, give a receiver \`default: true\`, or name one in \`receivers\``,
  ];
}

/**
 * Returns the warnings that follow from the servers' answers, which are null for a server that has not
 * answered. `current` has the rules in use. Throws BAD_REQUEST if `block` would end all notifications without
 * saying so.
 */
export function serverWarningsOf(
  block: NotifySettings | null,
  current: NotifyConfig | null,
  servers: ReadonlyArray<readonly [name: string, findings: NotifyFindings | null]>,
): string[] {
  const serversByText = new Map<string, string[]>();
  for (const [name, findings] of servers) {
    if (findings?.refused[0]?.[0] === allRules)
      throw new ExpectedError('BAD_REQUEST', `notify: on ${name}, ${findingTexts(findings)[0]}`);
    for (const text of textsOf(block, findings)) serversByText.getOrInsert(text, []).push(name);
  }
  const warnings = [...serversByText].map(([text, names]) => `on ${joinNames(names.sort())}, ${text}`);
  const answers = servers.flatMap(([, findings]) => findings ?? []);
  if (block === null) {
    if (current?.receivers.length && !answers.some(({ hasOwnReceivers }) => hasOwnReceivers))
      throw nobodyNotified(
        'no server has receivers in its files',
        'add them there and run `rollcall reload` first',
      );
    return warnings;
  }
  const { receivers = [] } = block;
  const isUsable = (name: string) => answers.some(({ refused }) => !refused.some(([each]) => each === name));
  if (!receivers.map(destinationName).some(isUsable)) {
    const reason =
      receivers.length === 0
        ? 'the applied rules have no receivers, and the servers then ignore the receivers in their files'
        : 'no server can use any of the receivers';
    if (current?.receivers.length && block.receivers?.length !== 0)
      throw nobodyNotified(reason, answers[0]?.refused[0]?.[1] ?? 'apply the receivers too');
    warnings.push(`nobody is notified, because ${reason}`);
  }
  if (current?.heartbeat && block.heartbeat === undefined)
    warnings.push('the heartbeat stops, because the applied rules have no notify.heartbeat');
  return warnings;
}

function nobodyNotified(reason: string, advice: string): ExpectedError {
  return new ExpectedError(
    'BAD_REQUEST',
    `notify: nobody would be notified any more, because ${reason}: ${advice}`,
  );
}

function textsOf(block: NotifySettings | null, findings: NotifyFindings | null): string[] {
  if (findings === null) return ['the rules could not be checked, because the server does not answer'];
  if (block !== null) return findingTexts(findings);
  return findings.hasOwnReceivers
    ? []
    : ['the files have no receivers, so nobody is notified while that server leads'];
}
