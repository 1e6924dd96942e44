/** RPC methods with which an operator reads, tests and changes single receivers. No result has a secret. */

import { isReviewer } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { ApiDefinitionSummary } from '../../../../proto/schema/api/definitions.ts';
import { unroutedSeverity } from '../../../../proto/schema/notify/audience.ts';
import { openText } from '../../../../proto/schema/notify/choices.ts';
import { notifyConfigOf, pageUrlOf } from '../../../../proto/schema/notify/config-of.ts';
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';
import { receiversRpc, type ShownDefinition } from '../../../../proto/schema/rpc/definitions.ts';
import type { Destination } from '../../../../proto/secrets/secrets.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { zoneError } from '../../../../proto/time/zone-names.ts';
import { type ChoicePlan, planChoices } from '../../../leader/applied/choice-plan.ts';
import { parseHeartbeat, planHeartbeat } from '../../../leader/applied/heartbeat-plan.ts';
import { hideSecrets } from '../../../leader/applied/notify-secrets.ts';
import { erasure } from '../../../leader/applied/pruned.ts';
import {
  appliedBlock,
  appliedReceiver,
  invalidAt,
  parseReceiver,
  planReceiver,
  planReceiverRemoval,
  type ReceiverPlan,
  receiverCommand,
  requireSameReceiver,
  unusable,
} from '../../../leader/applied/receiver-plan.ts';
import { findLosses, lossTexts } from '../../../leader/applied/who-is-told.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, leaderRead, type MethodRequest } from '../method.ts';
import { askServers } from './apply-notify.ts';
import { authorOf, callerText, proposeAs } from './definitions.ts';
import { followTimezoneNow } from './follow-timezone-now.ts';
import { testReceiver } from './notify.ts';

const read = { access: 'operator:write', ...leaderRead } as const;
// A second attempt would report a conflict with the first one, or send a second sample.
const write = { ...read, idempotency: 'notIdempotent' } as const;

export const receiverMethods = defineMethods(receiversRpc, {
  'receiver.list': {
    ...read,
    access: (_, { caller }) => {
      if (!isReviewer(caller.access())) caller.access().require('operator:write');
    },
    handle: ({ name }, { consensus: { fsm } }) =>
      (appliedBlock(fsm.state).receivers ?? [])
        .filter((each) => name === '' || each.name === name)
        .map((each) => summaryOf(fsm.state, each.name)),
  },
  'receiver.read': {
    ...read,
    handle: ({ name }, { consensus: { fsm } }) => {
      const receiver = appliedReceiver(fsm.state, name);
      if (receiver !== undefined) return shown(fsm.state, receiver);
      throw new ExpectedError('NOT_FOUND', `there is no applied receiver ${JSON.stringify(name)}`);
    },
  },
  'receiver.put': {
    ...write,
    handle: async ({ source, seen, dryRun, by }, request) => {
      const { fsm } = request.consensus;
      // A conflict comes first, because it can be the reason why a hidden secret cannot be kept.
      if (seen !== null) requireSameReceiver(fsm.state, seen);
      const receiver = parseReceiver(fsm.state, tryParseJson(source));
      const answers = await askServers({ receivers: [receiver] }, request);
      const plan = withChoicePlan(planReceiver(fsm.state, receiver, seen, answers), request, receiver.name);
      const losses = await lossesOf(plan, request);
      if (!dryRun) await propose(plan, by, true, request);
      return { ...shown(fsm.state, receiver), warnings: plan.warnings, losses };
    },
  },
  'receiver.remove': {
    ...write,
    handle: async ({ seen, by }, request) => {
      const { fsm } = request.consensus;
      const answers = await askServers({}, request);
      requireSameReceiver(fsm.state, seen);
      const plan = withChoicePlan(planReceiverRemoval(fsm.state, [seen.name], answers), request);
      await propose(plan, by, true, request);
      return {};
    },
  },
  'receiver.removeNamed': {
    ...write,
    handle: async ({ names, dryRun, by }, request) => {
      const answers = await askServers({}, request);
      const removal = planReceiverRemoval(request.consensus.fsm.state, [...new Set(names)], answers);
      const { changes } = removal;
      const chosen = changes.length > 0 ? withChoicePlan(removal, request) : undefined;
      const plan = chosen ?? removal;
      const losses = chosen ? await lossesOf(chosen, request) : [];
      const all = [...changes, ...(plan.erased ?? []).map(erasure)];
      const offset = dryRun || all.length === 0 ? 0 : await propose(plan, by, false, request);
      return { changes: all, warnings: [...plan.warnings, ...losses], offset };
    },
  },
  'heartbeat.put': {
    ...write,
    handle: async ({ url, by }, request) => {
      const { fsm } = request.consensus;
      const heartbeat = url === '' ? undefined : parseHeartbeat(fsm.state, url);
      const plan = planHeartbeat(
        fsm.state,
        heartbeat,
        await askServers(heartbeat ? { heartbeat } : {}, request),
      );
      if (plan.changes.length > 0) await propose(plan, by, true, request);
      return {};
    },
  },
  'heartbeat.test': {
    ...write,
    handle: async ({ url: given, by }, request) => {
      const { context, consensus } = request;
      const { url } = parseHeartbeat(consensus.fsm.state, given);
      context.logger.info(`${callerText(request, by)} tests a heartbeat: ${URL.parse(url)?.host ?? ''}`);
      const failure = await context.notify.destinations.pingUnsaved(url);
      if (failure !== null) throw invalidAt(['url'], `the test has failed: ${failure}`);
      return {};
    },
  },
  'notify.settings': {
    ...write,
    handle: async (given, request) => {
      const { consensus, context } = request;
      const stored = consensus.fsm.state.messageSettings;
      const link = pageUrlOf(given.pageUrl ?? stored?.pageUrl);
      // A name without a port is that of a proxy for HTTPS, and `Berlin` can only be `Europe/Berlin`.
      const pageUrl = /^[\w-]+(\.[\w-]+)*\.[a-z]+(\/|$)/i.test(link) ? `https://${link}` : link;
      const zone = (given.timezone ?? stored?.timezone ?? '').trim();
      const timezone = Intl.supportedValuesOf('timeZone').find((each) => each.endsWith(`/${zone}`)) ?? zone;
      if (pageUrl !== '' && !(/^https?:\/\/[^\s?#@]+$/.test(pageUrl) && URL.canParse(pageUrl)))
        throw new ExpectedError('BAD_REQUEST', 'the link must be a URL such as https://rollcall.example.com');
      const mistake = given.timezone && timezone && zoneError(timezone);
      if (mistake) throw new ExpectedError('BAD_REQUEST', `the time zone ${mistake}`);
      const { by = '' } = given;
      await proposeAs(request, by, { kind: 'notify.settings', pageUrl, timezone });
      await followTimezoneNow(request);
      context.logger.info(
        `${callerText(request, by)} has set the link in messages to "${pageUrl}", and their time zone to "${timezone}"`,
      );
      return {};
    },
  },
  'receiver.test': {
    ...write,
    handle: async ({ source, by }, request) => {
      const { context, consensus } = request;
      const config = parseReceiver(consensus.fsm.state, tryParseJson(source));
      const receiver = await context.notify.destinations.makeUnsaved(config);
      if ('reason' in receiver) throw unusable(config, context.name, receiver.reason);
      // The rest of a URL may be a secret, and so may the host of an Apprise URL.
      const { url, urls = [url], server } = config as Destination & { server?: string };
      const hosts =
        config.type === 'apprise' ? [] : urls.flatMap((each) => URL.parse(each ?? '')?.host ?? server ?? []);
      context.logger.info(
        `${callerText(request, by)} tests an unsaved receiver: ${[config.type, ...hosts].join(' ')}`,
      );
      // PagerDuty would keep the incident open, and escalate it.
      const resolve = config.type === 'pagerduty';
      const sample = { severity: 'info', resolve, by: authorOf(request, by).by } as const;
      return testReceiver(receiver, config.type, sample, context);
    },
  },
});

/** Throws BAD_REQUEST if the plan leaves open what a receiver is to get. `edited` is the receiver in the form. */
function withChoicePlan(
  plan: ReceiverPlan,
  { context, consensus }: MethodRequest,
  edited = '',
): ReceiverPlan & ChoicePlan {
  const chosen = planChoices(consensus.fsm.state, context.notify.config(), notifyConfigOf(plan.block ?? {}));
  if (chosen.open === edited) throw invalidAt(['default'], openText(edited));
  if (chosen.open !== undefined) throw invalidAt([], `after this change, ${openText(chosen.open)}`);
  return { ...plan, ...chosen };
}

/** Says what the plan leaves without notifications, apart from the receivers that it removes. */
async function lossesOf(
  { config: after, given = [] }: ReceiverPlan & ChoicePlan,
  { context, consensus }: MethodRequest,
): Promise<string[]> {
  const before = context.notify.config() ?? notifyConfigOf({});
  const work = findLosses(consensus.fsm.state, { given, removed: [] }, context.datacenter, before, after);
  const losses = await runSliced(context.clock, work);
  const stays = (name: string) => after.receivers.some((each) => each.name === name);
  const ofServers = before.onQuorumLoss.filter((name) => stays(name) && !after.onQuorumLoss.includes(name));
  return [
    ...lossTexts({ ...losses, receivers: losses.receivers.filter(stays) }),
    ...(before.receivers.length === 0 && unroutedSeverity(after)
      ? [
          'no receiver gets everything, so this one would get a warning that failures reach nobody: first add your own receiver, with “Gets everything”',
        ]
      : []),
    ...ofServers
      .filter((name) => !losses.receivers.includes(name))
      .map((name) => `after this change, ${name} gets no warnings about the servers`),
  ];
}

/** Returns the offset of the event. */
async function propose(
  plan: ReceiverPlan & Partial<ChoicePlan>,
  by: string,
  isOnPage: boolean,
  request: MethodRequest,
): Promise<number> {
  const { raftNode } = request.consensus;
  const where = { datacenter: request.context.datacenter, isOnPage };
  request.authorize();
  return (await raftNode.propose({ ...receiverCommand(plan, authorOf(request, by), where), ...plan.field }))
    .event;
}

function summaryOf({ pageReceivers, appliedRevision }: Readonly<State>, name: string): ApiDefinitionSummary {
  const ofPage = pageReceivers.get(name);
  return {
    Kind: 'receivers',
    Name: name,
    Owner: ofPage ? 'page' : 'file',
    Revision: ofPage?.revision ?? appliedRevision,
    Paused: false,
    Restricted: false,
    ChangedBy: ofPage?.changed.by ?? '',
    ChangedAt: isoTime(ofPage?.changed.atWallMs ?? null),
  };
}

function shown(state: Readonly<State>, receiver: ReceiverConfig): ShownDefinition {
  return { summary: summaryOf(state, receiver.name), source: JSON.stringify(hideSecrets(receiver)) };
}
