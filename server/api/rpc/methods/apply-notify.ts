/** The part of the RPC method `fleet.put` that handles `notify`. */

import { isDeepStrictEqual } from 'node:util';
import { canReadService } from '../../../../proto/acl/event-access.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { filterSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { useFiles } from '../../../../proto/schema/notify/applied.ts';
import { unroutedSeverity, unroutedText } from '../../../../proto/schema/notify/audience.ts';
import { openText } from '../../../../proto/schema/notify/choices.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { isTimezone } from '../../../../proto/schema/notify/hours.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import type { Rerouted, Uncompared } from '../../../../proto/schema/rpc/applied.ts';
import type { ZoneMove } from '../../../../proto/schema/rpc/zone-move.ts';
import { type ChoicePlan, planChoices } from '../../../leader/applied/choice-plan.ts';
import {
  findRerouted,
  findUnknownRouteNames,
  lossWarnings,
  requireNamedReceivers,
  serverWarningsOf,
} from '../../../leader/applied/notify-effects.ts';
import { type NotifyPlan, partsOf, planNotify } from '../../../leader/applied/notify-plan.ts';
import { withoutGuesses } from '../../../leader/applied/notify-secrets.ts';
import type { Plan } from '../../../leader/applied/plan.ts';
import { notifyWithPruned } from '../../../leader/applied/pruned.ts';
import { appliedBlock } from '../../../leader/applied/receiver-plan.ts';
import { findLosses, noRules, type Rules } from '../../../leader/applied/who-is-told.ts';
import { findMoved } from '../../../leader/applied/zone-moves.ts';
import { storesUnwrittenZones } from '../../../state/fsm/applied/zones.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import { listOpenProblemsInSteps } from '../../../state/fsm/problems/list.ts';
import type { MethodRequest } from '../method.ts';
import { editorOf, isReview } from './editor-access.ts';

const examineTimeoutMs = 3_000;

/** Returns the time zone that the cluster has after this `apply`, whose files may set or remove it. */
export function timezoneAfter(params: ParamsOf<'fleet.put'>, request: MethodRequest): string {
  const { notify } = request.context;
  if (params.notify === undefined) return notify.timezone();
  const given = tryParseJson(params.notify);
  const { timezone } = Object(given);
  if (typeof timezone === 'string' && isTimezone(timezone)) return timezone;
  const isRemoved = given === useFiles || prunesRules(params, request);
  return notify.timezoneWith(isRemoved ? undefined : appliedBlock(request.consensus.fsm.state).timezone);
}

/** An editor's `prune` leaves the rules alone. */
function prunesRules(params: ParamsOf<'fleet.put'>, request: MethodRequest): boolean {
  return params.prune && (isReview(params, request) || editorOf(request) === null);
}

/** Returns what moves if the plans give the cluster another time zone. `page` is the JSON of the status page. */
export function zoneMoveOf(
  { block }: NotifyPlan,
  others: Plan,
  page: string,
  timezone: string,
  { context: { notify }, consensus: { fsm } }: MethodRequest,
): ZoneMove | undefined {
  const from = notify.timezone();
  if (from === timezone) return undefined;
  const ofBlock = block && ruleOf(fsm.state, storesUnwrittenZones)() ? notifyConfigOf(block) : null;
  const { routes } = (block === null ? notify.configInFiles() : ofBlock) ?? noRules;
  return { from, ...findMoved(fsm.state, others, routes, page) };
}

/**
 * Returns what an `apply` changes in `notify`, and with which effects. Rejects with BAD_REQUEST for invalid
 * rules.
 */
export async function prepareNotify(
  params: ParamsOf<'fleet.put'>,
  others: Plan,
  request: MethodRequest,
): Promise<
  NotifyPlan & ChoicePlan['field'] & { rerouted: Rerouted; uncompared?: readonly Uncompared[] | undefined }
> {
  const { context, consensus, caller } = request;
  const { isForPage = false } = params;
  const prune = prunesRules(params, request);
  const { clock, datacenter, notify } = context;
  const { state } = consensus.fsm;
  const current = notify.config();
  const before = current ?? noRules;
  function* checkReceivers(after: Rules) {
    yield* requireNamedReceivers(state, others, before, after);
    const losses = yield* findLosses(state, others, datacenter, before, after);
    // A receiver that is pruned is listed among the changes.
    const isListed = (name: string) =>
      prune && notify.isApplied && !after.receivers.some((each) => each.name === name);
    return lossWarnings(
      { ...losses, receivers: losses.receivers.filter((name) => !isListed(name)) },
      { prune: params.prune, dryRun: params.dryRun && !params.isStrict },
    );
  }
  if (params.notify === undefined) {
    const kept = `the files have no notify, so --prune keeps the applied receivers and routes. To remove them, apply \`notify: ${useFiles}\``;
    const warnings = prune && partsOf(appliedBlock(state)).size > state.pageReceivers.size ? [kept] : [];
    warnings.push(...(await runSliced(clock, checkReceivers(before))));
    return { block: null, changes: [], unchanged: 0, warnings, rerouted: { count: 0, problems: [] } };
  }
  const known = notifyWithPruned(state);
  const review = isReview(params, request) ? withoutGuesses(tryParseJson(params.notify), known) : null;
  const plan = planNotify(state, review?.source ?? params.notify, {
    prune,
    datacenter,
    isForPage,
    known,
    timezone: timezoneAfter(params, request),
  });
  // If the applied receivers all stay as they are, it is not this change that makes them unusable.
  const keepsReceivers =
    notify.isApplied &&
    current?.receivers.every((old) =>
      plan.block?.receivers?.some((each) => each.name === old.name && isDeepStrictEqual(each, old)),
    );
  const replaced = current && keepsReceivers ? { ...current, receivers: [] } : current;
  // A reviewer must not make the servers read their files and variables.
  const ofServers = review
    ? []
    : serverWarningsOf(plan.block, replaced, await askServers(plan.block ?? {}, request));
  const written = (plan.block === null ? notify.configInFiles() : null) ?? notifyConfigOf(plan.block ?? {});
  const named = others.given.flatMap(({ definition }) => definition.receivers ?? []);
  let chosen = planChoices(state, current, written, { named, prune });
  // A reviewer's destinations are replaced, so that a guess gives nothing away. That also hides a rename.
  const assumed = review ? chosen.open : undefined;
  if (assumed !== undefined)
    chosen = planChoices(state, current, written, { named, prune, assumesRenames: true });
  const { config: after, open: unchosen, field } = chosen;
  const ofRename =
    assumed === undefined
      ? []
      : [
          `this token may not see where receivers send their messages, so the dry run assumes that "${assumed}" is a renamed receiver. If it is a new one, it needs \`default: true\` or \`default: false\``,
        ];
  if (unchosen !== undefined) {
    const at = plan.block?.receivers?.findIndex(({ name }) => name === unchosen);
    throw new ExpectedError(
      'BAD_REQUEST',
      `notify${at === undefined ? '' : `.receivers[${at}]`}: ${openText(unchosen)}`,
    );
  }
  const isRerouted = plan.changes.some(({ kind, name }) => kind === 'receivers' || name === 'routes');
  const unheard = isRerouted && unroutedSeverity(after);
  if (unheard) throw new ExpectedError('BAD_REQUEST', `notify: ${unroutedText(unheard)}`);
  const access = caller.access();
  function* steps() {
    const now = { clusterMs: consensus.raftNode.clusterMs, wallMs: clock.wallMs() };
    const mayReroute = others.changed.length > 0 || !isDeepStrictEqual(before.routes, after.routes);
    const open = yield* filterSliced(
      mayReroute ? yield* listOpenProblemsInSteps(state, now) : [],
      ({ ended, node, service, serviceName }) =>
        ended === null &&
        (node === '' || access.allows('node:read', node)) &&
        canReadService(access, service, serviceName),
    );
    const rerouted = yield* findRerouted(state, open, others, { before: before.routes, after: after.routes });
    const ofNames = yield* findUnknownRouteNames(state, others, after.routes);
    const unrouted = yield* checkReceivers(after);
    return {
      ...plan,
      ...field,
      uncompared: review?.uncompared,
      rerouted,
      warnings: [...plan.warnings, ...ofRename, ...ofNames, ...unrouted, ...ofServers],
    };
  }
  return runSliced(clock, steps());
}

/** Asks each server what it cannot use, because only that server knows its files and variables. */
export function askServers(block: NotifySettings, { context, consensus }: MethodRequest) {
  const ask = async (id: string) => {
    if (id === context.id) return context.notify.examine(block);
    try {
      const params = { source: JSON.stringify(block) };
      return await context.rpc(id).call('notify.examine', params, { timeoutMs: examineTimeoutMs });
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  };
  return Promise.all(
    [context.id, ...context.otherServers()].map(
      async (id) => [consensus.fsm.state.catalog.nodeById(id)?.name ?? id, await ask(id)] as const,
    ),
  );
}
