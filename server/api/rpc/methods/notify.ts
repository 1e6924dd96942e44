/** Notifications: what was delivered, what waits, and what failed. */

import { mayEdit } from '../../../../proto/acl/editor.ts';
import { canReadService } from '../../../../proto/acl/event-access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { atEnd } from '../../../../proto/runtime/closing.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { ApiNotification, ApiReceiver } from '../../../../proto/schema/api/notify.ts';
import type { ReceiverType } from '../../../../proto/schema/notify/receivers.ts';
import { defaultReceivers } from '../../../../proto/schema/notify/routes.ts';
import {
  type NotificationResult,
  notifyRpc,
  type ReceiverStatus,
} from '../../../../proto/schema/rpc/notify.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import { heartbeatKey } from '../../../leader/applied/notify-plan.ts';
import { whyPageCannotAdd } from '../../../leader/applied/receiver-plan.ts';
import {
  noRules,
  parentsOf,
  placeOf,
  shareText,
  storedDefinitions,
  subjectsOf,
  subjectsOfHost,
  unknownReceiverText,
  unroutedHosts,
  usedReceivers,
} from '../../../leader/applied/who-is-told.ts';
import { followedZones } from '../../../leader/follow-timezone.ts';
import { explain, knownSubject, withOnlyCheck } from '../../../notify/decide/explain.ts';
import { recipientsOf } from '../../../notify/decide/routing/routing.ts';
import { relay } from '../../../notify/deliver/relay.ts';
import { receiverHint, sendSample } from '../../../notify/deliver/sample.ts';
import type { Receiver } from '../../../notify/notification.ts';
import { parseApplied } from '../../../notify/rules.ts';
import { editableRow } from '../../../state/fsm/applied/edit-commands.ts';
import { openWarnings } from '../../../state/fsm/cluster/server-warnings.ts';
import { countEvents } from '../../../state/fsm/offset-gaps.ts';
import { parsedOrNull } from '../../../state/fsm/parsed-rows.ts';
import { isUnrouted } from '../../../state/fsm/problems/servers.ts';
import { problemSubjectOf } from '../../../state/fsm/problems/subject.ts';
import { defineMethods, idempotentWrite, localRead } from '../method.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';

const sampleMsMax = 20_000;

export const notifyMethods = defineMethods(notifyRpc, {
  'notify.relay': { access: 'servers', runsOn: 'any', idempotency: 'notIdempotent', handle: relay },
  'notify.examine': {
    access: 'servers',
    ...localRead,
    handle: ({ source }, { context }) => context.notify.examine(parseApplied(source)),
  },
  'notify.test': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    handle: async ({ receiver: name, ...options }, { context }) => {
      const { receivers = [] } = context.notify.config() ?? {};
      const config = receivers.find((each) => each.name === name);
      if (config === undefined)
        throw new ExpectedError(
          'NOT_FOUND',
          `the servers have no receiver "${name}": ${receiverHint(name, receivers)}`,
        );
      const receiver = await context.notify.makeReceiver(config);
      const answer = await testReceiver(receiver, config.type, options, context);
      const error = answer.results.find(({ Delivered }) => !Delivered)?.Answer ?? '';
      context.leaderTasks()?.monitor?.noteTest(config, error);
      return answer;
    },
  },
  'GET /v1/notify/status': {
    runsOn: 'leader',
    idempotency: 'read',
    handle: async ({ brief }, { context, consensus, caller }) => {
      const ownFiles = await context.notify.examine({});
      const rules = context.notify.config() ?? noRules;
      const { receivers } = rules;
      const stored = brief
        ? []
        : await runSliced(context.clock, storedDefinitions(consensus.fsm.state), 'reads');
      const definitions = new Map([...stored].filter(([, { receivers }]) => receivers !== undefined));
      const routed = usedReceivers(rules, definitions.values());
      const hosts =
        brief || receivers.length === 0 || defaultReceivers(rules.routes).length > 0
          ? []
          : await runSliced(context.clock, unroutedHosts(consensus.fsm.state, rules), 'reads');
      const access = caller.access();
      const unrouted = hosts.filter((name) => !name.includes('/') && access.allows('node:read', name));
      // Only a server's files can lose a receiver that a definition names.
      const unknown = [...definitions].flatMap(([row, definition]) => {
        const text = unknownReceiverText(definition, rules);
        return text !== null && access.allows('node:read', row.name) ? `In ${placeOf(row)}, ${text}` : [];
      });
      const { notify, events, messageSettings, pageReceivers } = consensus.fsm.state;
      const owner = pageReceivers.has(heartbeatKey) ? 'page' : 'file';
      const { pageUrl, timezone, fromFile } = context.notify.messageSettings();
      const recent = [...notify.recent.values()].sort((a, b) => b.atWallMs - a.atWallMs);
      const failed = [...notify.failed.values()];
      const { monitor } = leaderTasksOf(context);
      const running = leaderTasksOf(context).notify.decider;
      return {
        Configured: receivers.length > 0,
        Applied: context.notify.isApplied,
        Warnings: openWarnings(consensus.fsm.state)
          .filter(
            (each) =>
              each.kind === 'config' &&
              each.subject !== 'definitions' &&
              !(isUnrouted(each) && unrouted.length > 0),
          )
          .map(({ output }) => output),
        Unnotified: [
          ...(unrouted.length === 0
            ? []
            : [
                `Nobody is notified if a host fails: ${joinNames(unrouted)}. Turn on "Gets everything" for a receiver on the web page, or give one \`default: true\`.`,
              ]),
          ...unknown.slice(0, 5),
        ],
        Heartbeat: context.notify.config()?.heartbeat ? owner : '',
        HeartbeatError: monitor?.heartbeatError() ?? '',
        PageRefusal: whyPageCannotAdd(consensus.fsm.state, [[context.name, ownFiles]]) ?? '',
        Settings: {
          PageURL: pageUrl,
          Timezone: timezone,
          FromFile: fromFile,
          Saved: messageSettings !== null,
          HasSchedules: followedZones(consensus.fsm.state).size > 0,
        },
        Lag: running === null ? 0 : countEvents(events.gaps, running.offset + 1, events.last),
        Receivers:
          running?.status().map((each) => ({
            ...receiverJson(monitor?.withFailures(each) ?? each),
            Type: receivers.find(({ name }) => name === each.name)?.type ?? '',
            Undelivered: failed.filter(({ notification }) => notification.receiver === each.name).length,
            Unrouted: !routed.has(each.name),
            Gets: brief ? '' : shareText(each.name, rules, definitions),
          })) ?? [],
        Recent: recent.map(resultJson),
      };
    },
  },
  'GET /v1/notify/receivers': {
    runsOn: 'leader',
    idempotency: 'read',
    handle: ({ node }, { caller, context, consensus }) => {
      const { state } = consensus.fsm;
      const access = caller.access();
      if (!mayEdit(access)) access.require('operator:read');
      if (node !== '') access.require('node:read', node);
      const { receivers, routes } = context.notify.config() ?? noRules;
      const row = editableRow(state, node);
      const definition = row && parsedOrNull(row.kind, row);
      if (node !== '' && !definition && state.catalog.node(node) === undefined)
        throw new ExpectedError(
          'NOT_FOUND',
          `there is no host, website, device or cron job ${JSON.stringify(node)}`,
        );
      const { datacenter } = context;
      const subjects = definition
        ? subjectsOf(state, definition, datacenter)
        : node !== ''
          ? subjectsOfHost(state, node)
          : [{ ...problemSubjectOf(state.catalog, '', 'new'), datacenter }];
      const told = subjects.flatMap((each) => recipientsOf(routes, each, 'critical'));
      const isTold = (name: string, byDefault: boolean) =>
        told.some(({ receiver, route }) => receiver === name && (route.nameable !== undefined) === byDefault);
      return {
        CanChoose: true,
        Receivers: receivers.map(({ name }) => ({
          Name: name,
          Default: defaultReceivers(routes).includes(name),
          Told: isTold(name, true),
          Routed: isTold(name, false),
        })),
        DependsOn: parentsOf(state, subjects).map(({ node: Node, service: Service, check: Check }) => {
          const Title = (access.allows('node:read', Node) && state.catalog.node(Node)?.title) || Node;
          return { Node, Title, Service, Check };
        }),
      };
    },
  },
  'GET /v1/notify/explain': {
    runsOn: 'leader',
    idempotency: 'read',
    handle: (asked, { caller, context, consensus }) => {
      if (asked.node === '') throw new ExpectedError('BAD_REQUEST', 'Missing node: add ?node=NAME');
      const { state } = consensus.fsm;
      const which = withOnlyCheck(state, asked);
      const access = caller.access();
      access.require('node:read', which.node);
      const { service, serviceName } = knownSubject(state, which.node, which.check);
      if (!canReadService(access, service, serviceName))
        throw access.denied('service:read', 'the service of this check');
      return explain(state, context.notify.config(), which, context.clock.wallMs());
    },
  },
  'GET /v1/notify/failed': {
    runsOn: 'leader',
    idempotency: 'read',
    handle: (_, { consensus }) => {
      const failed = [...consensus.fsm.state.notify.failed.values()].map(({ result }) => result);
      return failed.sort((a, b) => a.sequence - b.sequence).map(resultJson);
    },
  },
  'PUT /v1/notify/retry': {
    ...idempotentWrite,
    handle: (_, { context }) => ({ Count: leaderTasksOf(context).notify.retryFailed() }),
  },
});

/** Sends a sample with the texts of the rules in use. */
export async function testReceiver(
  receiver: Receiver,
  type: ReceiverType,
  { by, ...options }: Omit<ParamsOf<'notify.test'>, 'receiver'>,
  { notify, clock, random, name: node }: MethodContext,
) {
  const { templates = {}, pageUrl = '', timezone } = notify.config() ?? {};
  const ended = new AbortController();
  const timer = clock.after(sampleMsMax, () => ended.abort());
  const id = makeUuid(random);
  const sample = { ...options, by: by || 'The operator', node, id, templates, pageUrl, timezone };
  using _ = atEnd(() => timer.cancel());
  return { results: await sendSample(receiver, type, sample, clock, ended.signal) };
}

function receiverJson(receiver: ReceiverStatus): ApiReceiver {
  return {
    Name: receiver.name,
    Reachable: receiver.reachable,
    Waiting: receiver.waiting,
    OldestWaiting: receiver.oldestWallMs === null ? '' : isoTime(receiver.oldestWallMs),
    OpenIncidents: receiver.openIncidents,
    Delivered: receiver.delivered,
    Failed: receiver.failed,
    LastError: receiver.lastError,
  };
}

function resultJson(result: NotificationResult): ApiNotification {
  return {
    Time: isoTime(result.atWallMs),
    Receiver: result.receiver,
    Incident: result.incident,
    Number: result.number,
    Kind: result.kind,
    Title: result.title,
    Result: result.result,
    Detail: result.detail,
  };
}
