/**
 * RPC methods for `rollcall apply` and for what it defines: checks that run on many hosts (fleet checks),
 * hosts or URLs without an agent that other agents check (targets), and cron jobs.
 */

import { isReviewer } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import { definitionKinds } from '../../../../proto/schema/constants.ts';
import { defaultReceivers } from '../../../../proto/schema/notify/routes.ts';
import { appliedRpc } from '../../../../proto/schema/rpc/applied.ts';
import { sortedBy, sortKeyOf } from '../../../../proto/wording/node-title.ts';
import { announceDelayMs, workIndex, workOf } from '../../../leader/applied/agent-work.ts';
import { cronJobStatus, pingCommand } from '../../../leader/applied/cron-jobs.ts';
import { effectsOf } from '../../../leader/applied/effects.ts';
import { exportedSource } from '../../../leader/applied/job-zone.ts';
import { findUnknownNames } from '../../../leader/applied/notify-effects.ts';
import { exportedNotify } from '../../../leader/applied/notify-secrets.ts';
import { commandOf, planApply, planRemoval, storedAuthorOf } from '../../../leader/applied/plan.ts';
import { erasure, returnWarnings, withReturns } from '../../../leader/applied/pruned.ts';
import { ownerChanges } from '../../../leader/applied/receiver-plan.ts';
import { planStatusPage, stillPublishedWarnings } from '../../../leader/applied/status-page-plan.ts';
import {
  replacementWarnings,
  restrictionWarnings,
  takeoverWarnings,
  uncomparedWarnings,
  unprunedWarnings,
} from '../../../leader/applied/takeover.ts';
import { costOf } from '../../../leader/rate-limits.ts';
import { agentNodes } from '../../../state/fsm/applied/definitions.ts';
import { isPaused } from '../../../state/fsm/applied/edit-commands.ts';
import { cronCheckId, workTopics } from '../../../state/fsm/applied/state.ts';
import { pruneField } from '../../../state/fsm/applied/store-command.ts';
import { withheldText } from '../../../state/fsm/applied/withheld.ts';
import { metaOf } from '../../../state/fsm/catalog/host-fields.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import { parsedOrNull } from '../../../state/fsm/parsed-rows.ts';
import { sortedEntries } from '../../../state/fsm/table.ts';
import { requireOwnNode } from '../caller.ts';
import { defineMethods, idempotentWrite, leaderRead, localRead, type MethodRequest } from '../method.ts';
import { prepareNotify, timezoneAfter, zoneMoveOf } from './apply-notify.ts';
import { leaderTasksOf, untilStopped } from './context.ts';
import { publishedNotice } from './customer-notices.ts';
import { authorOf, lossesOf } from './definitions.ts';
import { dependentWarnings } from './edit-questions.ts';
import {
  changesFor,
  editorOf,
  editors,
  isReview,
  maySeeJobSecret,
  readers,
  requireApplying,
  requireRemovable,
  requireUnexposed,
  sourceFor,
} from './editor-access.ts';
import { followTimezoneNow } from './follow-timezone-now.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';
import { requireNoNewAddress } from './public-names.ts';
import { servedPage } from './status-settings.ts';
import { testChanges } from './test-changes.ts';
import { testTarget } from './test-target.ts';

function ofOwnNode(agent: { node: string; nodeId: string }, { context, caller }: MethodRequest): void {
  requireOwnNode(context, caller, agent);
}

function sortedNames(rows: ReadonlyMap<string, unknown>): string[] {
  return sortedBy(rows.keys(), (name) => sortKeyOf({ name }));
}

export const appliedMethods = defineMethods(appliedRpc, {
  'fleet.put': {
    access: requireApplying,
    runsOn: 'leader',
    // Repeating the call is harmless, because the second attempt finds no differences.
    idempotency: 'idempotent',
    readBarrier: 'default',
    handle: async (params, request) => {
      const { definitions, prune, dryRun, by } = params;
      const { context, consensus } = request;
      const { fsm, raftNode } = consensus;
      const editor = isReview(params, request) ? null : editorOf(request);
      const timezone = timezoneAfter(params, request);
      const plan = await runSliced(
        context.clock,
        planApply(
          fsm.state,
          definitions,
          prune && !params.isOnlyNotify,
          editor,
          params.isForPage,
          params.through,
          timezone,
          isReview(params, request),
        ),
      );
      const { changes, warnings } = await runSliced(context.clock, effectsOf(fsm.state, plan));
      requireUnexposed(fsm.state, plan, editor);
      const page = planStatusPage(
        fsm.state,
        editor === null ? params.statusPage : undefined,
        prune,
        params.isForPage,
        timezone,
      );
      const ofNames = requireNoNewAddress(fsm.state, plan, page);
      const unknownOnPage = await runSliced(
        context.clock,
        findUnknownNames(fsm.state, plan, 'status_page.groups', page.names),
      );
      const notify = await prepareNotify(params, plan, request);
      const author = authorOf(request, by);
      const pruning = prune ? ruleOf(fsm.state, pruneField)(editor) : {};
      const shown = [...(await changesFor(editor, changes, request)), ...notify.changes, ...page.changes];
      const wallMs = context.clock.wallMs();
      const zoneMove = zoneMoveOf(notify, plan, page.source, timezone, request);
      const uncompared = [
        ...plan.given.flatMap(({ kind, definition: { name }, uncomparedKeys: keys = [] }) =>
          keys.length === 0 ? [] : { kind, name, keys },
        ),
        ...(notify.uncompared ?? []),
      ];
      const answer = {
        changes: withReturns(fsm.state, shown, {
          changed: plan.changed,
          notify: params.notify,
          keepsPruned: 'prune' in pruning,
          wallMs,
        }),
        warnings: [
          ...takeoverWarnings(fsm.state, plan),
          ...replacementWarnings([...changes, ...notify.changes, ...page.changes]),
          ...page.warnings,
          ...ofNames,
          ...restrictionWarnings(plan),
          ...returnWarnings(fsm.state, plan.changed, wallMs),
          ...(prune && editor !== null ? unprunedWarnings(fsm.state, plan) : []),
          ...warnings,
          ...uncomparedWarnings(uncompared),
          ...notify.warnings,
          ...unknownOnPage,
          ...(page.names.length === 0 ? stillPublishedWarnings(page.source, plan, page.statusKeys) : []),
        ],
        unchanged: plan.given.length - plan.changed.length + notify.unchanged + page.unchanged,
        ...(uncompared.length > 0 && { uncompared }),
        rerouted: notify.rerouted,
        timezone,
        ...(zoneMove && { zoneMove }),
      };
      if (dryRun || answer.changes.length === 0) return { ...answer, offset: 0 };
      request.authorize();
      // A notice is stored at its new place first, so that a failure in between does not take it off the page.
      for (const { id, revision, content } of page.notices)
        if (content !== null)
          await raftNode.propose({ kind: 'customerNotice.put', id, revision, author, content });
      const command = commandOf(plan, author, context.datacenter, notify, page.changes);
      const hasPageKeys = page.changes.some((each) => each.wasFromPage || each.isForPage);
      const { event } = await raftNode.propose({
        kind: 'definitions.store',
        ...ownerChanges(answer.changes),
        ...(hasPageKeys && { statusKeys: page.statusKeys }),
        ...command,
        ...pruning,
        ...(notify.choices && { choices: notify.choices }),
        author: storedAuthorOf(plan, author),
        ...(page.changes.length > 0 && { statusPage: page.source }),
      });
      for (const { id, revision, content } of page.notices)
        if (content === null)
          await raftNode.propose({ kind: 'customerNotice.put', id, revision, author, content });
      if (zoneMove) await followTimezoneNow(request);
      return { ...answer, offset: event };
    },
  },
  'fleet.list': {
    access: readers,
    ...leaderRead,
    handle: async ({ withSecrets }, request) => {
      const { context, consensus, caller } = request;
      if (withSecrets) caller.access().require('operator:write');
      const editor = isReviewer(caller.access()) ? null : editorOf(request);
      const rows = definitionKinds.flatMap((kind) => sortedEntries(consensus.fsm.state.applied[kind]));
      const readable = rows.filter(([, { kind }]) => editor === null || kind !== 'fleet_checks');
      const definitions = await runSliced(
        context.clock,
        mapSliced(readable, ([, row]) => {
          const source = exportedSource(consensus.fsm.state, row);
          return { kind: row.kind, source: withSecrets ? source : sourceFor(editor, source) };
        }),
      );
      if (editor !== null) return { definitions, notify: '', isPartial: true };
      const { appliedNotify, appliedStatusPage } = consensus.fsm.state;
      const defaults = defaultReceivers(context.notify.config()?.routes ?? []);
      return {
        definitions,
        notify: appliedNotify && JSON.stringify(exportedNotify(JSON.parse(appliedNotify), defaults)),
        ...(appliedStatusPage !== '' && { statusPage: appliedStatusPage }),
      };
    },
  },
  // Any server answers, so that visitors still see the notes while there is no leader.
  'fleet.statusPage': {
    access: ({ node }, { caller }) => caller.access().require('node:write', node),
    ...localRead,
    handle: ({ logoId }, { consensus, context }) => {
      // Visitors would find no page, and subscribers would be told of old notices.
      if (context.isBehind() || context.isReplaying()) throw new ExpectedError('NO_LEADER');
      const { state } = consensus.fsm;
      return {
        ...servedPage(state, logoId),
        timezone: context.notify.timezone(),
        notices: Array.from(state.customerNotices.values(), publishedNotice),
      };
    },
  },
  'fleet.remove': {
    access: (params, request) =>
      params.kind === 'fleet_checks'
        ? request.caller.access().require('operator:write')
        : editors(params, request),
    ...idempotentWrite,
    readBarrier: 'default',
    handle: async ({ kind, names, dryRun, by }, request) => {
      const { context, consensus } = request;
      const { fsm, raftNode } = consensus;
      const editor = editorOf(request);
      const { plan, warnings } = await runSliced(context.clock, planRemoval(fsm.state, kind, names, editor));
      requireRemovable(plan.removed, editor);
      requireUnexposed(fsm.state, plan, editor);
      warnings.push(
        ...requireNoNewAddress(fsm.state, plan),
        ...stillPublishedWarnings(fsm.state.appliedStatusPage, plan, fsm.state.statusKeysOfPage),
        ...dependentWarnings(fsm.state, plan, request.caller.access()),
        ...(await lossesOf(plan, request)),
      );
      const effects = await runSliced(context.clock, effectsOf(fsm.state, plan));
      const changes = [
        ...(await changesFor(editor, effects.changes, request)),
        ...(plan.erased ?? []).map(erasure),
      ];
      if (dryRun || changes.length === 0) return { changes, warnings, offset: 0 };
      const command = commandOf(plan, authorOf(request, by), context.datacenter);
      const { event } = await raftNode.propose({ kind: 'definitions.store', ...command });
      return { changes, warnings, offset: event };
    },
  },
  'fleet.indexes': {
    access: ofOwnNode,
    runsOn: 'any',
    handle: ({ node }, { context, consensus }, signal) =>
      untilStopped(context, signal, (ended) =>
        consensus.indexNotifier.indexes(
          {
            topics: () => workTopics(node),
            delayMs: (index) => announceDelayMs(consensus.fsm.state, node, index),
          },
          null,
          0,
          ended.signal,
        ),
      ),
  },
  // This runs on the leader, because an outdated answer from a lagging follower could make the agent remove
  // its checks.
  'fleet.work': {
    access: ofOwnNode,
    ...leaderRead,
    handle: ({ digest, ...host }, { context, consensus }) => {
      const { node } = host;
      const meta = metaOf(consensus.fsm.state, host);
      context.leaderTasks()?.targets?.heardOf(node);
      return runSliced(context.clock, workOf(consensus.fsm.state, { name: node, meta }, digest), 'sync');
    },
  },
  // Any server runs a test, because it can take longer than a request may wait for the leader.
  'targets.test': { access: editors, runsOn: 'any', idempotency: 'notIdempotent', handle: testTarget },
  'fleet.test': { access: editors, runsOn: 'any', handle: testChanges },
  'targets.report': {
    access: ofOwnNode,
    ...idempotentWrite,
    handle: (report, request) => {
      const { state } = request.consensus.fsm;
      // Only accept reports from nodes in the catalog. Without access control, a caller could otherwise fill
      // the memory with reports under ever new names.
      if (state.catalog.node(report.node)?.id !== report.nodeId) {
        throw new ExpectedError('NOT_FOUND', `the catalog has no agent ${report.node} with this node id`);
      }
      // Keep only what can be used: results for checks that exist, and outputs only for the targets (hosts or
      // URLs without an agent) that this agent is assigned to check.
      const assigned = state.agentTargets.get(report.node);
      const results = report.results
        .filter(
          ({ target, check }) => state.applied.targets.has(target) && state.catalog.check(target, check),
        )
        .map((result) => (assigned?.has(result.target) ? result : { ...result, output: '' }));
      const changes = results.filter(
        (result) =>
          assigned?.has(result.target) &&
          state.catalog.check(result.target, result.check)?.status !== result.status &&
          // Do not charge a repeated result to the agent's rate limit. An agent that disagrees with the other
          // agents that run this check resends its result with each new output, but that causes no event.
          !monitorOf(request).isRepetition(report.node, result),
      );
      leaderTasksOf(request.context).rateLimits.take(
        { kind: 'targets', node: report.node },
        { events: changes.length, bytes: 0 },
      );
      leaderTasksOf(request.context).responseTimes.receive(report);
      return {
        wantsAll: !monitorOf(request).receive({ ...report, results }),
        index: workIndex(state, report.node),
      };
    },
  },
  'GET /v1/targets': {
    ...leaderRead,
    handle: (_, request) => readTargets(sortedNames(request.consensus.fsm.state.applied.targets), request),
  },
  'GET /v1/targets/{target}': {
    ...leaderRead,
    handle: async ({ param: name }, request) => {
      if (name === '') throw new ExpectedError('BAD_REQUEST', 'Missing target name');
      const [target] = await readTargets([name], request);
      if (target !== undefined) return { ...target, ...withheldOf(name, request) };
      throw new ExpectedError('NOT_FOUND', `there is no target ${JSON.stringify(name)}`);
    },
  },
  'GET /v1/cron-jobs': {
    ...leaderRead,
    handle: async ({ name: wanted }, { context, consensus, caller }) => {
      const { state } = consensus.fsm;
      const access = caller.access();
      const names = (wanted ? [wanted] : sortedNames(state.cronRuns)).filter((name) =>
        access.allows('node:read', name),
      );
      // Build the list in small steps that let other work run, because computing a deadline means parsing the
      // job's definition. A job may be removed between two steps.
      const statusOf = (name: string) => {
        const run = state.cronRuns.get(name);
        return run === undefined ? [] : [cronJobStatus(state, run)];
      };
      return (await runSliced(context.clock, mapSliced(names, statusOf), 'reads')).flat();
    },
  },
  'cron.secrets': {
    access: editors,
    ...leaderRead,
    handle: (_, request) => {
      const { cronRuns, applied } = request.consensus.fsm.state;
      const editor = editorOf(request);
      const runs = sortedEntries(cronRuns).filter(([name]) =>
        maySeeJobSecret(applied.cron_jobs.get(name), editor),
      );
      return { secrets: runs.map(([name, { secret }]) => [name, secret] as const) };
    },
  },
  // A cron job needs no token if its ping has the job's secret, which is a credential.
  'cron.ping': {
    access: 'anyone',
    ...idempotentWrite,
    readBarrier: 'default',
    paramsForLeader: (params, waitedMs) => ({ ...params, ageMs: params.ageMs + waitedMs }),
    handle: async (params, { context, consensus, caller }) => {
      if (params.secret === '' && !caller.access().allows('operator:write'))
        caller.access().require('cron_job:write', params.job);
      const ping = pingCommand(
        consensus.fsm.state,
        params,
        context.clock.wallMs(),
        context.notify.timezone(),
      );
      if (ping === null) return {};
      const { cronSecrets, catalog } = consensus.fsm.state;
      const node = cronSecrets.get(ping.secret)!;
      // The rate limit has separate allowances for events and for bytes. A ping that changes the job's status
      // is charged as one event and no bytes, while other pings are charged only bytes. Many repeated pings
      // therefore cannot use up the allowance that a failure report needs.
      const isChange = ping.status !== 'started' && ping.status !== catalog.check(node, cronCheckId)?.status;
      const cost = isChange ? { events: 1, bytes: 0 } : costOf(ping, 0);
      const host = catalog.node(params.remoteHost ?? '');
      await leaderTasksOf(context).rateLimits.write({ kind: 'cron', node }, cost, () =>
        proposeUnlessRefused(
          consensus,
          isRemoteHost(host)
            ? { kind: 'cron.remotePing', host: host.name, ping }
            : { kind: 'cron.ping', ...ping },
        ),
      );
      return {};
    },
  },
});

/**
 * Returns the leader's task that collects the results for targets (hosts or URLs without an agent, which
 * other agents check). Throws NO_LEADER until the leader has started its tasks.
 */
function monitorOf({ context }: MethodRequest) {
  const { targets } = leaderTasksOf(context);
  if (targets === null) throw new ExpectedError('NO_LEADER');
  return targets;
}

/** Names the remote hosts that may not check a target, as far as the token may read them. */
function withheldOf(name: string, { consensus, caller }: MethodRequest): { Withheld?: string } {
  const { state } = consensus.fsm;
  const row = state.applied.targets.get(name);
  const target = row && parsedOrNull('targets', row);
  if (!target?.hasSecret) return {};
  const access = caller.access();
  const readable = agentNodes(state).filter((host) => access.allows('node:read', host.name));
  const text = withheldText(state, target, readable);
  return text === '' ? {} : { Withheld: text };
}

/** Returns the status of those of the named targets that exist and that the token may read. */
function readTargets(names: readonly string[], request: MethodRequest) {
  const { state } = request.consensus.fsm;
  const { targets } = state.applied;
  const access = request.caller.access();
  const rows = names.flatMap((name) => (access.allows('node:read', name) && targets.get(name)) || []);
  const monitor = monitorOf(request);
  const statuses = mapSliced(rows, (row) => ({
    ...monitor.statusOf(row),
    ...(isPaused(state, row.name) && { Paused: true }),
  }));
  return runSliced(request.context.clock, statuses, 'reads');
}
