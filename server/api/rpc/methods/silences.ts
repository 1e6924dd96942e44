/** Silences of notifications. */

import { hash } from 'node:crypto';
import type { Access } from '../../../../proto/acl/access.ts';
import { requireEditing } from '../../../../proto/acl/editor.ts';
import { maySilence, requireRemoteMaintenance } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { TimeSlices } from '../../../../proto/filter/time-slices.ts';
import { requireSilenceId } from '../../../../proto/parse/silence-id.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';
import { labelsOf } from '../../../../proto/schema/check-labels.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { Silence, SilenceDraft } from '../../../../proto/schema/rpc/silences.ts';
import { hostSilenceLimits, silenceRpc } from '../../../../proto/schema/rpc/silences.ts';
import { parseCron } from '../../../../proto/time/cron.ts';
import { costOf } from '../../../leader/rate-limits.ts';
import { startToStore } from '../../../leader/silence-start.ts';
import { storesUnwrittenZones } from '../../../state/fsm/applied/zones.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import { activeUntil, matchesSubject, statusOf } from '../../../state/fsm/silences/match.ts';
import { nodesOf, silenceSubjectOf } from '../../../state/fsm/silences/planned-suppression.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, idempotentWrite, leaderRead, type MethodRequest } from '../method.ts';
import { leaderTasksOf } from './context.ts';
import { authorOf, callerText, proposeAs } from './definitions.ts';
import { oneAtATime } from './one-at-a-time.ts';

export const silenceMethods = defineMethods(silenceRpc, {
  'silence.put': {
    access: ({ silence, isMaintenance, announcement }, request) => {
      const access = request.caller.access();
      requireRights(access, () =>
        isMaintenance ? 'not use --maintenance' : brokenHostRule(silence, request),
      );
      if (isMaintenance && silence.match.node !== '') requireRemoteMaintenance(access, silence.match.node);
      // Being on call gives no right to write to customers, but announced work may have to take longer.
      if (announcement && !isAnnounced(silence, announcement, request)) requireEditing(access);
    },
    ...idempotentWrite,
    readBarrier: 'default',
    handle: async ({ silence: given, isMaintenance, announcement = '', seen }, request) => {
      const silence = withZone(given, request);
      requireSilenceId(silence.id);
      const { clock } = request.context;
      const { fsm } = request.consensus;
      const { recurring } = silence;
      const cron = recurring === null ? null : parseCron(recurring.cron, recurring.timezone);
      if (cron?.ok === false) throw new ExpectedError('BAD_REQUEST', `Invalid Cron: ${cron.message}`);
      if (!isMaintenance && fsm.state.silences.get(silence.id)?.isMaintenance) {
        const text = `"${silence.id}" is planned maintenance: set Maintenance to change it, or remove it first`;
        throw new ExpectedError('BAD_REQUEST', text);
      }
      await ifSeen(request, silence.id, seen, () => {
        const startWallMs = startToStore(fsm.state.silences.get(silence.id), silence, clock.wallMs());
        const draft = { ...silence, startWallMs };
        const command: SilenceCommand = isMaintenance
          ? maintenanceCommand(draft, announcement, request)
          : { kind: 'silence.put', silence: { ...draft, by: authorOf(request, silence.by).by } };
        return write(request, silence.by, silence.match.node, command);
      });
      log(request, silence.by, 'has set', silence);
      const stored = fsm.state.silences.get(silence.id);
      if (stored === undefined)
        throw new ExpectedError(
          'NOT_FOUND',
          'the silence was created, but another request has already removed it',
        );
      const affected = await countAffected(fsm.state, stored, clock);
      return { silence: statusOf(stored, clock.wallMs()), ...affected };
    },
  },
  'silence.remove': {
    // Only the leader is sure to know the silence, so the handler checks whose silence it is.
    access: (_, { caller }) => requireRights(caller.access(), () => null),
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    readBarrier: 'default',
    handle: async ({ id, by = '', keepsLater = false, seen }, request) => {
      const access = request.caller.access();
      const stored = request.consensus.fsm.state.silences.get(id);
      const host = stored?.host ?? '';
      requireRights(access, () =>
        host !== '' && access.allows('node:write', host)
          ? null
          : 'remove only the silences that it has added',
      );
      if (stored === undefined) throw new ExpectedError('NOT_FOUND', `No silence "${id}"`);
      await ifSeen(request, id, seen, () =>
        write(request, by, host, removalCommand(stored, by, keepsLater, request)),
      );
      log(request, by, 'has ended', stored);
      return {};
    },
  },
  'silence.list': {
    access: ({ host }, { caller }) =>
      caller.access().require(host === undefined ? 'operator:read' : 'node:write', host),
    ...leaderRead,
    handle: ({ host }, { caller, context, consensus }) => {
      const nowWallMs = context.clock.wallMs();
      return {
        silences: [...consensus.fsm.state.silences.values()]
          .filter((silence) => host === undefined || silence.host === host)
          .map((silence) => {
            const { node } = silence.match;
            const title =
              caller.access().allows('node:read', node) && consensus.fsm.state.catalog.node(node)?.title;
            return {
              ...statusOf(silence, nowWallMs),
              revision: revisionOf(silence),
              ...(title && { title }),
            };
          }),
      };
    },
  },
});

/** The previous release cannot move a silence, so until the upgrade is finalized the zone counts as written. */
function withZone(silence: SilenceDraft, { consensus }: MethodRequest): SilenceDraft {
  if (silence.recurring === null || ruleOf(consensus.fsm.state, storesUnwrittenZones)()) return silence;
  const { isInClusterZone: _, ...recurring } = silence.recurring;
  return { ...silence, recurring };
}

const revisions = new WeakMap<Silence, string>();

/** Changes with whatever a person can change. */
function revisionOf(row: Silence): string {
  const { by, reason, match, startWallMs, durationMs, recurring, announcement } = row;
  const content = [by, reason, match, startWallMs, durationMs, recurring, announcement?.text];
  if (!revisions.has(row)) revisions.set(row, hash('sha256', JSON.stringify(content)).slice(0, 12));
  return revisions.get(row)!;
}

/** Rejects with INDEX_CHANGED, and does not write, if `seen` is given and is not the revision of the silence. */
function ifSeen(request: MethodRequest, id: string, seen: string | undefined, write: () => Promise<unknown>) {
  return oneAtATime(request, `silence ${id}`, async () => {
    const stored = request.consensus.fsm.state.silences.get(id);
    if (seen === undefined || (stored && revisionOf(stored) === seen)) return write();
    throw new ExpectedError('INDEX_CHANGED', `it was ${stored ? 'changed' : 'ended'} in the meantime`);
  });
}

function log(
  request: MethodRequest,
  by: string,
  action: string,
  { id, match }: Pick<Silence, 'id' | 'match'>,
): void {
  request.context.logger.info(
    `${callerText(request, by)} ${action} the silence ${id} for ${JSON.stringify(match)}`,
  );
}

type SilenceCommand = Extract<CommandBody, { kind: `silence.${string}` }>;

/** Whether the stored silence with this id has this announcement, and is for the same nodes. */
function isAnnounced({ id, match }: SilenceDraft, text: string, { consensus }: MethodRequest): boolean {
  const stored = consensus.fsm.state.silences.get(id);
  return stored?.announcement?.text === text && JSON.stringify(stored.match) === JSON.stringify(match);
}

function maintenanceCommand(
  silence: SilenceDraft,
  announcement: string,
  request: MethodRequest,
): SilenceCommand {
  const { by, token: accessorId } = authorOf(request, silence.by);
  return { kind: 'silence.putMaintenance', silence: { ...silence, by }, announcement, accessorId };
}

function removalCommand(
  stored: Silence,
  given: string,
  keepsLater: boolean,
  request: MethodRequest,
): SilenceCommand {
  const { id, isMaintenance, recurring } = stored;
  if (!isMaintenance) {
    if (!keepsLater) return { kind: 'silence.remove', id };
    throw new ExpectedError('BAD_REQUEST', `Silence "${id}" is no maintenance`);
  }
  const isRunning = activeUntil(stored, request.context.clock.wallMs()) !== null;
  if (keepsLater && !isRunning) throw new ExpectedError('BAD_REQUEST', 'The maintenance is not running now');
  const action =
    recurring === null ? (isRunning ? 'ended' : 'cancelled') : keepsLater ? 'skipped' : 'cancelled';
  const { by, token: accessorId } = authorOf(request, given);
  return { kind: 'silence.endMaintenance', id, action, by, accessorId };
}

/**
 * Throws PERMISSION_DENIED unless the token may silence everything, or may write a node and `brokenRule`
 * returns null.
 */
function requireRights(access: Access, brokenRule: () => string | null): void {
  if (maySilence(access)) return;
  const denied = access.denied('oncall:write', '');
  if (!access.allowsAny('node:write')) throw denied;
  const rule = brokenRule();
  if (rule !== null)
    throw new ExpectedError(denied.code, `${denied.message}. Without that right, a host may ${rule}.`);
}

/** Returns the rule for the silences of a host that this silence breaks, or null. */
function brokenHostRule(
  { match, durationMs, startWallMs, recurring }: SilenceDraft,
  request: MethodRequest,
): string | null {
  const limits = hostSilenceLimits;
  const row = request.caller.access().allows('node:write', match.node)
    ? request.consensus.fsm.state.catalog.node(match.node)
    : undefined;
  if (row?.name !== match.node || row.external) return 'silence only itself: give its exact name with --node';
  if (durationMs > limits.durationMs) return `silence itself for at most ${limits.durationMs / 3_600_000}h`;
  if (startWallMs !== null || recurring !== null) return 'not use --start or --cron';
  return Object.keys(match.labels).length > limits.labels ? `name at most ${limits.labels} labels` : null;
}

/**
 * Proposes the command. If the caller may not silence everything, the command is limited to `host`, and
 * counts toward its rate limit.
 */
function write(request: MethodRequest, by: string, host: string, command: SilenceCommand): Promise<unknown> {
  const { caller, context } = request;
  request.authorize();
  if (maySilence(caller.access())) return proposeAs(request, by, command);
  leaderTasksOf(context).rateLimits.take({ kind: 'silences', node: host }, costOf(command, 1));
  return proposeAs(request, by, { ...command, host });
}

/**
 * Counts the nodes and checks that a silence matches, so that the operator can see whether its patterns are
 * right.
 */
async function countAffected(
  state: Readonly<State>,
  silence: Silence,
  clock: Clock,
): Promise<{ nodes: number; checks: number }> {
  const { match } = silence;
  const slices = new TimeSlices(clock);
  let nodes = 0;
  let checks = 0;
  const countNode = (node: string) => {
    const ofNode = { node, service: '', check: '', name: '', labels: {} };
    if (matchesSubject(match, silenceSubjectOf(state, ofNode))) nodes += 1;
    for (const check of state.catalog.checksOf(node)) {
      if (check.id === serfHealth || check.type === 'maintenance') continue;
      const alert = { ...ofNode, service: check.serviceId, check: check.id, name: check.name };
      if (matchesSubject(match, silenceSubjectOf(state, { ...alert, labels: labelsOf(check) }))) checks += 1;
    }
  };
  for (const name of nodesOf(state, silence)) {
    slices.run(() => countNode(name));
    await slices.next();
  }
  return { nodes, checks };
}
