/**
 * `/v1/silences`: lists, adds and removes silences. A silence suppresses the notifications of matching
 * failures for some time.
 */

import { requireSilencing, silencePermissions } from '../../../../proto/acl/on-call.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { requireSilenceId } from '../../../../proto/parse/silence-id.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type { SilenceDraft, SilenceStatus } from '../../../../proto/schema/rpc/silences.ts';
import { formatDuration } from '../../../../proto/time/duration.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { zoneError } from '../../../../proto/time/zone-names.ts';
import { zoneOf } from '../../../../proto/time/zone-rule.ts';
import { authorOf } from '../access/user-name.ts';
import { parseBody } from '../body.ts';
import { clusterTimezone } from '../events/periods.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { entriesAffectedBy } from '../ui/announcements.ts';
import type { AddedSilence, ApiSilence } from './silences-schemas.ts';

const schemas = lazyImport(() => import('./silences-schemas.ts'));

/** A host may silence itself with `node:write`. The servers decide whether a silence is within that right. */
const changeAccess = { inHandler: [...silencePermissions, 'node:write'] } as const;

const cas = 'The `Revision` that you have read. If the silence has another one, the status is 409.';
const seenOf = (request: ApiRequest) => request.get('cas') !== '' && { seen: request.get('cas') };

export const silenceRoutes = defineRoutes(schemas, {
  'GET /v1/silences': {
    summary:
      'Lists all silences. A silence is a rule that stops the notifications about certain nodes or checks for a limited time.',
    access: 'operator:read',
    answer: 'silence[]',
    handler: (_request, context) => list(context, {}),
  },
  'GET /v1/agent/silences': {
    summary: 'Lists the silences that this host has added for itself.',
    access: 'node:write',
    answer: 'silence[]',
    handler: (_request, context) => list(context, { host: context.facts.node }),
  },
  'GET /v1/status/affected/{node}': {
    summary: 'Lists the entries of the status page for which maintenance of this node can be announced.',
    access: { inHandler: ['node:read'] },
    answer: 'publishedEntries',
    handler: async (request, context) =>
      json({ Entries: await entriesAffectedBy(request.required('Missing node name'), context) }),
  },
  'PUT /v1/silences': {
    summary:
      'Creates a silence. While the silence lasts, nobody is notified of the problems that it matches.',
    access: changeAccess,
    body: 'silenceBody',
    answer: 'addedSilence',
    handler: (request, context) => add(request, context, makeUuid(context.random).slice(0, 8)),
  },
  'PUT /v1/silences/{id}': {
    summary: 'Replaces a silence or a planned maintenance, or creates one with this id.',
    access: { inHandler: silencePermissions },
    query: { cas },
    body: 'silenceBody',
    answer: 'addedSilence',
    handler: (request, context) => {
      requireSilencing(request.access);
      const id = request.required('Missing silence id');
      requireSilenceId(id);
      return add(request, context, id);
    },
  },
  'DELETE /v1/silences/{id}': {
    summary:
      'Ends a silence, which is a rule that temporarily stops certain notifications. rollcall then sends notifications about the matching problems again.',
    access: changeAccess,
    query: {
      current:
        'Ends only the running occurrence of a maintenance, so that repeated maintenance stays planned.',
      by: 'Who ends a maintenance, for the event log.',
      cas,
    },
    handler: remove,
  },
});

async function list({ rpc }: RouteContext, params: { host?: string }): Promise<ApiResponse<ApiSilence[]>> {
  const { silences } = await rpc.call('silence.list', params);
  return json(silences.map(silenceJson));
}

/**
 * Adds a silence. `Nodes` and `Checks` in the response count the nodes and checks that it currently matches.
 */
async function add(
  request: ApiRequest,
  context: RouteContext,
  id: string,
): Promise<ApiResponse<AddedSilence>> {
  requireChange(request, context);
  const params = await parseSilence(request, context, id);
  const {
    silence: stored,
    nodes,
    checks,
  } = await context.rpc.call('silence.put', { ...params, ...seenOf(request) });
  return json({ ...silenceJson(stored), Nodes: nodes, Checks: checks });
}

async function remove(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  requireChange(request, context);
  const [id, by, keepsLater] = [
    request.required('Missing silence id'),
    request.get('by'),
    request.flag('current'),
  ];
  await context.rpc.call('silence.remove', {
    id,
    ...(by !== '' && { by }),
    ...(keepsLater && { keepsLater }),
    ...seenOf(request),
  });
  return empty();
}

function requireChange({ access }: ApiRequest, { facts }: RouteContext): void {
  if (!access.allows('node:write', facts.node)) requireSilencing(access);
}

async function parseSilence(request: ApiRequest, context: RouteContext, id: string) {
  const { rpc } = context;
  const {
    by: givenName,
    reason,
    for: durationMs,
    start,
    cron,
    timezone,
    end,
    site,
    maintenance,
    announcement,
    labels: given,
    ...names
  } = await parseBody(request, (await schemas()).silenceBody);
  const labels = { ...given, ...(site !== '' && { site }) };
  const { node, ...parts } = names;
  if (
    maintenance &&
    ((site === '') === (node === '') || [...Object.values(parts), ...Object.keys(given)].some(Boolean))
  )
    throw invalid(
      'Maintenance: it applies to whole nodes or sites, so name a Node or a Site and nothing else',
    );
  if (announcement !== '' && !maintenance) throw invalid('Announcement: only Maintenance can be announced');
  if ([...Object.values(names), ...Object.values(labels)].every((pattern) => pattern === '')) {
    throw invalid('Node: name a Node, Service, Check, Tag or Labels; `*` stands for all');
  }
  const by = await authorOf(request, context, givenName);
  if (by === '') throw invalid('By: who wants the silence?');
  if (reason === '') throw invalid('Reason: others need to know it');
  if (cron === '' && (timezone !== '' || end !== '')) throw invalid('Cron: Timezone and End need it');
  const mistake = timezone && zoneError(timezone);
  if (mistake) throw invalid(`Timezone: it ${mistake}`);
  const startWallMs = timeOf('Start', start);
  const endWallMs = timeOf('End', end);
  const lastWallMs = cron === '' && startWallMs !== null ? startWallMs + durationMs : endWallMs;
  // Ask the servers for the time, because the clock of this host may be wrong.
  if (lastWallMs !== null && lastWallMs <= (await rpc.call('leader.time', {})).wallMs)
    throw invalid('For: the silence would be over already');
  const silence: SilenceDraft = {
    id,
    by,
    reason,
    match: { ...names, labels },
    startWallMs,
    durationMs: Math.round(durationMs),
    recurring: cron === '' ? null : { cron, ...(await zoneFields(timezone, rpc)), endWallMs },
  };
  return {
    silence,
    ...(maintenance && { isMaintenance: true }),
    ...(announcement !== '' && { announcement }),
  };
}

async function zoneFields(written: string, rpc: RouteContext['rpc']) {
  const timezone = zoneOf('silence', {
    written,
    ofCluster: written ? undefined : await clusterTimezone(rpc),
  });
  return { timezone, ...(!written && { isInClusterZone: true as const }) };
}

function timeOf(name: string, text: string): number | null {
  if (text === '') return null;
  const wallMs = Date.parse(text);
  if (wallMs >= 0 && /^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$/.test(text)) return wallMs;
  throw invalid(`${name}: it must be a time such as 2026-11-22T03:00:00Z`);
}

function invalid(message: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `Invalid ${message}`);
}

function silenceJson({ match, recurring, ...silence }: SilenceStatus): ApiSilence {
  return {
    ID: silence.id,
    Node: match.node,
    ...(silence.title && { Title: silence.title }),
    Service: match.service,
    Check: match.check,
    Tag: match.tag,
    Labels: match.labels,
    By: silence.by,
    ...(silence.host !== undefined && { ByHost: silence.host }),
    ...(silence.isMaintenance && { Maintenance: true }),
    ...(silence.announcement && { Announcement: silence.announcement.text }),
    Reason: silence.reason,
    Start: isoTime(silence.startWallMs),
    For: formatDuration(silence.durationMs),
    Cron: recurring?.cron ?? '',
    Timezone: recurring?.timezone ?? '',
    ...(recurring?.isInClusterZone && { InClusterZone: true }),
    End: isoTime(recurring?.endWallMs ?? null),
    ActiveUntil: isoTime(silence.activeUntilWallMs),
    Next: isoTime(silence.nextWallMs),
    ...(silence.revision && { Revision: silence.revision }),
  };
}
