/** `/v1/definitions`: the routes with which the web page reads and changes one target, cron job or receiver. */
import { editPermissions, requireEditing } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type {
  ApiDefinition,
  ApiDefinitionSummary,
  ApiSavedDefinition,
} from '../../../../proto/schema/api/definitions.ts';
import type { ShownDefinition } from '../../../../proto/schema/rpc/definitions.ts';
import { hasNodeEntry } from '../../../config/status-page-config.ts';
import { decodeJsonBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { crontabLine } from './crontab-line.ts';

const schemas = lazyImport(() => import('../../../../proto/schema/api/definitions.ts'));
const yaml = lazyImport(() => import('../../../config/yaml-text.ts'));

export const forEditors = {
  access: { inHandler: editPermissions },
  rights: 'the token needs `editor:write` or `operator:write`.',
} as const;
export const by = 'Name of the author. For an editor, the name of the token takes precedence.';
const kind =
  '`receivers` for applied receivers, which need `operator:write`. Default: targets and cron jobs.';
export const cas = 'Required: the `Revision` that you have read.';
const base = 'The beginning of the URL in `Crontab`; default: `http://127.0.0.1:8500`.';
const saveQuery = { 'dry-run': 'Only validate the definition.', base, by };

export const definitionRoutes = defineRoutes(schemas, {
  'GET /v1/definitions': {
    summary: 'Lists the targets and cron jobs, or the receivers, each with its owner and its last author.',
    access: { filtered: ['node:read'] },
    query: { name: 'Only the definition with this name.', kind },
    answer: 'definitionSummary[]',
    handler: list,
  },
  'GET /v1/definitions/{name}': {
    summary:
      'Returns the definition of a target, cron job or receiver. A value that may be a secret appears as `(hidden)`.',
    ...forEditors,
    query: { base, kind },
    answer: 'definition',
    handler: read,
  },
  'POST /v1/definitions': {
    summary:
      'Adds a target, cron job or receiver that belongs to the web page. A receiver needs `operator:write`. Mistakes get status 400 and JSON such as `{"Errors": [{"Path": ["checks", 0, "http"], "Message": "…"}]}`.',
    ...forEditors,
    query: saveQuery,
    body: 'definitionInput',
    answer: 'savedDefinition',
    handler: saveHandler(() => null),
  },
  'PUT /v1/definitions/{name}': {
    summary:
      'Replaces a definition of the web page. Status 409 means that the definition was changed in the meantime, or belongs to a file.',
    ...forEditors,
    query: { cas, ...saveQuery },
    body: 'definitionInput',
    answer: 'savedDefinition',
    handler: saveHandler(seenOf),
  },
  'DELETE /v1/definitions/{name}': {
    summary: 'Removes a definition of the web page.',
    ...forEditors,
    query: { cas, by, kind },
    answer: 'boolean',
    handler: remove,
  },
  'PUT /v1/definitions/pause/{name}': {
    summary: 'Pauses or resumes a target or cron job of the web page.',
    ...forEditors,
    query: { enable: 'Required: `true` pauses, and `false` resumes.', by, reason: 'Why, for colleagues.' },
    answer: 'boolean',
    handler: pause,
  },
});

async function list(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<readonly ApiDefinitionSummary[]>> {
  return json(await rpc.call(`${methodsFor(request)}.list`, { name: request.get('name') }));
}

async function read(request: ApiRequest, { rpc, config }: RouteContext): Promise<ApiResponse<ApiDefinition>> {
  requireEditing(request.access);
  const shown = await rpc.call(`${methodsFor(request)}.read`, { name: request.required('Missing name') });
  return json(await definitionJson(shown, baseUrlOf(request), config));
}

function saveHandler(readSeen: (request: ApiRequest) => ReturnType<typeof seenOf> | null) {
  return async (
    request: ApiRequest,
    { rpc, config }: RouteContext,
  ): Promise<ApiResponse<ApiSavedDefinition>> => {
    requireEditing(request.access);
    const { data } = (await schemas()).definitionInput.safeParse(decodeJsonBody(request.body));
    if (data === undefined)
      throw new ExpectedError(
        'BAD_REQUEST',
        'Invalid body: it must have Kind (targets, cron_jobs or receivers) and Definition',
      );
    const baseUrl = baseUrlOf(request);
    const params = {
      source: JSON.stringify(data.Definition),
      seen: readSeen(request),
      dryRun: request.flag('dry-run'),
      by: request.get('by'),
    };
    const saved = await (data.Kind === 'receivers'
      ? rpc.call('receiver.put', params)
      : rpc.call('definition.put', { kind: data.Kind, through: config().nodeName, ...params }));
    return json({
      ...(await definitionJson(saved, baseUrl, config)),
      Warnings: saved.warnings,
      Losses: saved.losses ?? [],
    });
  };
}

/** Receivers have their own RPC methods, because a receiver and a target can have the same name. */
function methodsFor(request: ApiRequest): 'definition' | 'receiver' {
  const given = request.get('kind');
  if (given === '' || given === 'receivers') return given === '' ? 'definition' : 'receiver';
  throw new ExpectedError('BAD_REQUEST', 'Invalid kind: it must be receivers, or be left out');
}

async function remove(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<boolean>> {
  requireEditing(request.access);
  await rpc.call(`${methodsFor(request)}.remove`, { seen: seenOf(request), by: request.get('by') });
  return json(true);
}

async function pause(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<boolean>> {
  requireEditing(request.access);
  const name = request.required('Missing name');
  if (!request.has('enable')) throw new ExpectedError('BAD_REQUEST', 'Missing value for enable');
  const [by, reason] = [request.get('by'), request.get('reason')];
  await rpc.call('definition.pause', { name, enable: request.flag('enable'), by, reason });
  return json(true);
}

export function seenOf(request: ApiRequest) {
  const name = request.required('Missing name');
  const revision = request.count('cas', 1);
  if (revision !== null) return { name, revision };
  throw new ExpectedError('BAD_REQUEST', 'Missing cas: send the Revision that you have read');
}

/** The URL becomes part of a shell command, so it may have no character that needs quotes. */
function baseUrlOf(request: ApiRequest): string {
  const url = request.get('base') || 'http://127.0.0.1:8500';
  if (/^https?:\/\/[\w.:/[\]~-]{1,512}$/.test(url)) return url.replace(/\/$/, '');
  throw new ExpectedError(
    'BAD_REQUEST',
    'Invalid base: it must be a URL such as https://rollcall.example.com',
  );
}

async function definitionJson(
  { summary, source, job, isPublished, protection }: ShownDefinition,
  baseUrl: string,
  config: RouteContext['config'],
): Promise<ApiDefinition> {
  const definition = JSON.parse(source);
  const path = job === undefined ? '' : `/v1/ping/${job.secret}`;
  const list = { [summary.Kind]: [definition] };
  return {
    ...summary,
    Definition: definition,
    YAML: (await yaml()).toYaml(summary.Kind === 'receivers' ? { notify: list } : list),
    PingPath: path,
    Crontab: job === undefined ? '' : crontabLine(summary.Name, job.schedule, baseUrl + path),
    ...(protection && { Protected: protection }),
    Published:
      isPublished || (summary.Kind !== 'receivers' && hasNodeEntry(config().statusPage, summary.Name)),
  };
}
