/** `/v1/definitions`: the routes with which the web page reads and changes one target or cron job. */

import { editPermissions, requireEditing } from '../../../../proto/acl/editor.ts';
import { isRecord } from '../../../../proto/encoding/type-guards.ts';
import { ExpectedError, errorCodeHeader, isExpected } from '../../../../proto/errors.ts';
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
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { crontabLine } from './crontab-line.ts';

const schemas = lazyImport(() => import('../../../../proto/schema/api/definitions.ts'));
const yaml = lazyImport(() => import('../../../config/yaml-text.ts'));

const forEditors = {
  access: { inHandler: editPermissions },
  rights: 'the token needs `editor:write` or `operator:write`.',
} as const;
const by = 'Name of the author. For an editor, the name of the token takes precedence.';
const cas = 'Required: the `Revision` that you have read.';
const base = 'The beginning of the URL in `Crontab`; default: `http://127.0.0.1:8500`.';
const saveQuery = { 'dry-run': 'Only validate the definition.', base, by };

export const definitionRoutes = defineRoutes(schemas, {
  'GET /v1/definitions': {
    summary: 'Lists the targets and cron jobs, each with its owner and its last author.',
    access: { filtered: ['node:read'] },
    query: { name: 'Only the definition with this name.' },
    answer: 'definitionSummary[]',
    handler: list,
  },
  'GET /v1/definitions/{name}': {
    summary: 'Returns the definition of a target or cron job.',
    ...forEditors,
    query: { base },
    answer: 'definition',
    handler: read,
  },
  'POST /v1/definitions': {
    summary:
      'Adds a target or cron job that belongs to the web page. Mistakes get status 400 and JSON such as `{"Errors": [{"Path": ["checks", 0, "http"], "Message": "…"}]}`.',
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
    query: { cas, by },
    answer: 'boolean',
    handler: remove,
  },
  'PUT /v1/definitions/pause/{name}': {
    summary: 'Pauses or resumes a target or cron job of the web page.',
    ...forEditors,
    query: { enable: 'Required: `true` pauses, and `false` resumes.', by },
    answer: 'boolean',
    handler: pause,
  },
});

async function list(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<readonly ApiDefinitionSummary[]>> {
  return json(await rpc.call('definition.list', { name: request.get('name') }));
}

async function read(request: ApiRequest, { rpc, config }: RouteContext): Promise<ApiResponse<ApiDefinition>> {
  requireEditing(request.access);
  const shown = await rpc.call('definition.read', { name: request.required('Missing name') });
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
        'Invalid body: it must have Kind (targets or cron_jobs) and Definition',
      );
    const baseUrl = baseUrlOf(request);
    try {
      const saved = await rpc.call('definition.put', {
        kind: data.Kind,
        source: JSON.stringify(data.Definition),
        seen: readSeen(request),
        dryRun: request.flag('dry-run'),
        by: request.get('by'),
      });
      return json({ ...(await definitionJson(saved, baseUrl, config)), Warnings: saved.warnings });
    } catch (error) {
      if (!isExpected(error, 'BAD_REQUEST') || !isRecord(error.data)) throw error;
      const headers = { 'Content-Type': 'application/json', [errorCodeHeader]: error.code };
      return text(400, JSON.stringify(error.data), headers);
    }
  };
}

async function remove(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<boolean>> {
  requireEditing(request.access);
  await rpc.call('definition.remove', { seen: seenOf(request), by: request.get('by') });
  return json(true);
}

async function pause(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<boolean>> {
  requireEditing(request.access);
  const name = request.required('Missing name');
  if (!request.has('enable')) throw new ExpectedError('BAD_REQUEST', 'Missing value for enable');
  await rpc.call('definition.pause', { name, enable: request.flag('enable'), by: request.get('by') });
  return json(true);
}

function seenOf(request: ApiRequest) {
  const name = request.required('Missing name');
  const revision = request.count('cas', 1);
  if (revision !== null) return { name, revision };
  throw new ExpectedError(
    'BAD_REQUEST',
    'Missing cas: send the Revision of the definition that you have read',
  );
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
  { summary, source, job, isPublished }: ShownDefinition,
  baseUrl: string,
  config: RouteContext['config'],
): Promise<ApiDefinition> {
  const definition = JSON.parse(source);
  const path = job === undefined ? '' : `/v1/ping/${job.secret}`;
  return {
    ...summary,
    Definition: definition,
    YAML: (await yaml()).toYaml({ [summary.Kind]: [definition] }),
    PingPath: path,
    Crontab: job === undefined ? '' : crontabLine(summary.Name, job.schedule, baseUrl + path),
    Published: isPublished || hasNodeEntry(config().statusPage, summary.Name),
  };
}
