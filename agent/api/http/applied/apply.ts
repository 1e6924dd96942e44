/**
 * `/v1/apply`: stores and reads the definitions of `rollcall apply`. These are fleet checks (checks for many
 * hosts), targets (nodes without an agent, which other agents check) and cron jobs.
 */

import type { IncomingMessage } from 'node:http';
import {
  editPermissions,
  readPermissions,
  requireDefinitionsRead,
  requireEditing,
} from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { definitionKinds } from '../../../../proto/schema/constants.ts';
import {
  needsAllowSilence,
  withAllowSilence,
  withoutAllowSilence,
} from '../../../../proto/schema/definitions/allow-silence.ts';
import { levelOfKeys } from '../../../../proto/schema/definitions/key-levels.ts';
import type { AppliedChange, HostList } from '../../../../proto/schema/rpc/applied.ts';
import { stillPublishedText } from '../../../../proto/status-page/published-nodes.ts';
import { commandLevels, notFinalizedText } from '../../../../proto/version.ts';
import { hasNodeEntry } from '../../../config/status-page-config.ts';
import { decodeJsonBody, readBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiApplyResult, ApiChangesTest, ApiDefinitions, ApiTargetTest } from './apply-schemas.ts';
import { testChanges } from './test-changes.ts';

const schemas = lazyImport(() => import('./apply-schemas.ts'));

/**
 * Maximum size of the request body. The servers store at most 6 MiB of definitions, but they do not count the
 * whitespace of the JSON, so the body may be larger.
 */
const bodyBytesMax = 16 * 1024 * 1024;
/** Keys count too, so this leaves room for what a file may hold. */
const bodyValuesMax = 800_000;
/**
 * Timeout of the RPC call. It is long because the leader may have to validate thousands of definitions in
 * time slices.
 */
const timeoutMs = 25_000;
/** Longer than a server waits for the agent that runs a test. */
const testTimeoutMs = 70_000;

const forEditors = {
  access: { inHandler: editPermissions },
  rights: 'the token needs `operator:write`, or `editor:write` for targets and cron jobs.',
} as const;

const forReaders = {
  access: { inHandler: readPermissions },
  rights: `${forEditors.rights} \`definitions:read\` is enough to read them, and for \`dry-run\`.`,
} as const;

const applying = {
  query: {
    'dry-run': 'Only report what would change.',
    strict: 'With `dry-run`: refuse a change that needs `prune`, in place of warning about it.',
    prune:
      'Remove the stored definitions that the body does not have, except those of the web page. A body without `notify` keeps the applied `notify`. If you apply a removed definition again within seven days, it gets back its URL, hidden values and silences.',
    by: 'Name of the author, which is recorded in the event `definitions.applied`.',
  },
  body: 'definitions',
  answer: 'applied',
  streams: true,
} as const;

export const applyRoutes = defineRoutes(schemas, {
  'PUT /v1/apply': {
    summary:
      'Stores definitions on the servers, as `rollcall apply` does. A definition describes a fleet check (a check that many hosts run), a target (a website or device without an agent), a cron job, a receiver of notifications, another key of `notify`, or a key of `status_page`. Either all definitions of the request are stored, or none.',
    ...forReaders,
    ...applying,
    handler: (request, context) => apply(request, context, false),
  },
  'PUT /v1/apply/for-page': {
    summary:
      'Like `PUT /v1/apply`, but gives the targets, cron jobs, receivers and the status page to the web page, as `rollcall apply --for-page` does.',
    access: { inHandler: ['operator:write', 'definitions:read'] },
    ...applying,
    handler: (request, context) => apply(request, context, true),
  },
  'GET /v1/apply': {
    summary:
      'Returns all definitions that `rollcall apply` or the web page has stored. A value that may be a secret appears as `(hidden)`. If you send that back with `PUT /v1/apply`, the stored value is kept.',
    ...forReaders,
    query: {
      'with-secrets': 'Show the secrets of checks, but not those in `notify`. Needs `operator:write`.',
    },
    answer: 'definitions',
    handler: list,
  },
  'DELETE /v1/apply': {
    summary:
      'Removes single definitions, as `rollcall remove` does. This cannot be undone, and also erases a pruned definition. An unknown name is skipped, and is reported in `Warnings`.',
    ...forEditors,
    query: {
      kind: '`fleet_checks`, `targets`, `cron_jobs` or `receivers`.',
      name: 'Name of a target, cron job or receiver, or id of a fleet check. It can be given up to 100 times.',
      'dry-run': 'Only report what would be removed.',
      by: 'Name of the author, for the event `definitions.applied`.',
    },
    answer: 'applied',
    handler: remove,
  },
  'PUT /v1/apply/test': {
    summary:
      'Runs checks once, with a timeout of at most 30 seconds, and stores nothing. One target, with up to 10 checks, runs on one agent. With lists of definitions, the new and changed checks run on all hosts that would run them, as with `rollcall apply --test`, and the answer has only `Tests`.',
    ...forEditors,
    query: {
      prune: 'With lists: as for `PUT /v1/apply`.',
      'for-page': 'With lists: compare them as `PUT /v1/apply/for-page` does.',
      by: "With lists: name of the author, for the server's log.",
    },
    body: 'tested',
    answer: 'testResults',
    streams: true,
    handler: test,
  },
});

async function readSource(request: ApiRequest): Promise<Buffer> {
  return readBody(request.stream as IncomingMessage, bodyBytesMax);
}

async function sourcesOf(body: ApiDefinitions, { rpc }: Pick<RouteContext, 'rpc'>) {
  const sources = definitionKinds.flatMap((kind) =>
    (body[kind] ?? []).map((definition) => ({ kind, source: JSON.stringify(definition) })),
  );
  if (!sources.some(({ source }) => /"allow_?silence":/i.test(source))) return sources;
  // Servers that do not demand the key may not know it either.
  const { level = 0, leaderName } = await rpc.call('status', {});
  if (leaderName === '' || needsAllowSilence(level)) return sources;
  return sources.map(({ kind, source }) => ({
    kind,
    source: JSON.stringify(withoutAllowSilence(JSON.parse(source))),
  }));
}

async function test(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<ApiTargetTest | ApiChangesTest>> {
  requireEditing(request.access);
  const body: unknown = decodeJsonBody(await readSource(request), bodyValuesMax);
  if (definitionKinds.some((kind) => kind in Object(body)))
    return json(
      await testChanges(await sourcesOf((await schemas()).parseDefinitions(body), context), request, context),
    );
  const { rpc, config } = context;
  const source = JSON.stringify(body);
  const params = { source, through: config().nodeName };
  const { errors, node, results } = await rpc.call('targets.test', params, { timeoutMs: testTimeoutMs });
  return json({
    Errors: errors.map(({ path, message }) => ({ Path: path, Message: message })),
    Node: node,
    Checks: results.map(({ check, status, output, durationMs }) => ({
      CheckID: check,
      Status: status,
      Output: output,
      DurationMs: durationMs,
    })),
  });
}

async function apply(
  request: ApiRequest,
  context: RouteContext,
  isForPage: boolean,
): Promise<ApiResponse<ApiApplyResult>> {
  const { access } = request;
  if (request.flag('dry-run')) requireDefinitionsRead(access);
  else if (isForPage) access.require('operator:write');
  // The servers tell a viewer which right these definitions need.
  else if (!access.readsAll) requireEditing(access);
  const { parseDefinitions } = await schemas();
  const { source, body } = await readSource(request)
    .then((source) => ({ source, body: parseDefinitions(decodeJsonBody(source, bodyValuesMax)) }))
    .catch((error: unknown) => {
      if (!request.flag('dry-run')) requireEditing(access);
      throw error;
    });
  return context.repeats.ofClients.answer('PUT', request, source, () =>
    store(body, request, context, isForPage),
  );
}

async function store(
  body: ApiDefinitions,
  request: ApiRequest,
  { rpc, config }: RouteContext,
  isForPage: boolean,
): Promise<ApiResponse<ApiApplyResult>> {
  const definitions = await sourcesOf(body, { rpc });
  const [prune, dryRun] = [request.flag('prune'), request.flag('dry-run')];
  const hasNoList = definitionKinds.every((kind) => body[kind] === undefined);
  if (prune && hasNoList && body.notify === undefined && body.status_page === undefined) {
    const text = 'prune without any list would remove everything: if that is intended, write `targets: []`';
    throw new ExpectedError('BAD_REQUEST', text);
  }
  await requireLevel(rpc, levelOfKeys('notify', body.notify), 'a key of notify');
  const checks = [body.fleet_checks, ...(body.targets ?? []).map((target) => Object(target).checks)];
  await requireLevel(rpc, levelOfKeys('check', checks.flat()), 'a key of a check');
  // The status page is pruned together with the targets that it shows.
  const page = body.status_page ?? (prune && !hasNoList ? {} : undefined);
  const params = {
    definitions,
    ...(body.notify !== undefined && { notify: JSON.stringify(body.notify) }),
    ...(page !== undefined && { statusPage: JSON.stringify(page) }),
    ...(hasNoList && { isOnlyNotify: true }),
    ...(isForPage && { isForPage }),
    through: config().nodeName,
    prune,
    dryRun,
    ...(request.flag('strict') && { isStrict: true }),
    by: request.get('by'),
  };
  const { changes, unchanged, uncompared, warnings, rerouted, timezone, zoneMove, offset } = await rpc.call(
    'fleet.put',
    params,
    {
      timeoutMs,
    },
  );
  const Problems = rerouted.problems.map(({ node, service, check, before, after }) => ({
    Node: node,
    ServiceName: service,
    CheckID: check,
    Before: before,
    After: after,
  }));
  return json({
    Changes: changes.map(changeJson),
    Unchanged: unchanged,
    ...(uncompared && {
      Uncompared: uncompared.map(({ kind, name, keys }) => ({ Kind: kind, Name: name, Keys: keys })),
    }),
    Warnings: warnings,
    Rerouted: { Count: rerouted.count, Problems },
    ...(timezone && { Timezone: timezone }),
    ...(zoneMove && { Moved: { From: zoneMove.from, Count: zoneMove.count, Names: zoneMove.names } }),
    Offset: offset,
  });
}

/**
 * The leader checks the level too. But a leader of the previous release would ignore what is new, or call it a
 * mistake.
 */
async function requireLevel(rpc: RouteContext['rpc'], needed: number, subject: string): Promise<void> {
  if (needed <= commandLevels.previous) return;
  const { level = 0, leaderName } = await rpc.call('status', {});
  if (level >= needed) return;
  throw leaderName === ''
    ? new ExpectedError('NO_LEADER')
    : new ExpectedError('BAD_REQUEST', notFinalizedText(subject));
}

async function remove(
  request: ApiRequest,
  { rpc, config }: RouteContext,
): Promise<ApiResponse<ApiApplyResult>> {
  requireEditing(request.access);
  const kinds = [...definitionKinds, 'receivers'] as const;
  const kind = kinds.find((each) => each === request.get('kind'));
  if (kind === undefined)
    throw new ExpectedError('BAD_REQUEST', `Invalid kind: it must be one of ${kinds.join(', ')}`);
  const names = request.all('name');
  if (names.length === 0) throw new ExpectedError('BAD_REQUEST', 'Missing name');
  const params = { names, dryRun: request.flag('dry-run'), by: request.get('by') };
  const { changes, warnings, offset } = await (kind === 'receivers'
    ? rpc.call('receiver.removeNamed', params, { timeoutMs })
    : rpc.call('fleet.remove', { kind, ...params }, { timeoutMs }));
  // The servers know only the applied status page.
  const ofOwnPage = changes
    .filter(
      ({ name }) => (kind === 'targets' || kind === 'cron_jobs') && hasNodeEntry(config().statusPage, name),
    )
    .map(({ name }) => stillPublishedText(name));
  return json({
    Changes: changes.map(changeJson),
    Unchanged: 0,
    Warnings: [...new Set([...warnings, ...ofOwnPage])],
    Rerouted: { Count: 0, Problems: [] },
    Offset: offset,
  });
}

const hostsJson = ({ count, names }: HostList) => ({ Count: count, Names: names });

function changeJson({
  kind,
  name,
  before,
  after,
  hosts,
  wasFromPage,
  isForPage,
  isRestorable,
  restored,
  wasPruned,
}: AppliedChange): ApiApplyResult['Changes'][number] {
  return {
    Action: before === null ? 'add' : after === null ? 'remove' : 'change',
    Kind: kind,
    Name: name,
    Before: JSON.parse(before ?? 'null'),
    After: JSON.parse(after ?? 'null'),
    ...(wasFromPage && { FromPage: true }),
    ...(isForPage && { ForPage: true }),
    ...(isRestorable && { Restorable: true }),
    ...(restored && {
      Restored: {
        URL: restored.url,
        HiddenValues: restored.hiddenValues,
        Silences: restored.silences,
        MaintenanceMode: restored.maintenance,
      },
    }),
    ...(wasPruned && { WasPruned: true }),
    Hosts: hosts && {
      ...hostsJson(hosts),
      Gaining: hostsJson(hosts.gaining),
      Losing: hostsJson(hosts.losing),
    },
  };
}

async function list(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<ApiDefinitions>> {
  requireDefinitionsRead(request.access);
  const { definitions, notify, statusPage, isPartial } = await rpc.call('fleet.list', {
    withSecrets: request.flag('with-secrets'),
  });
  const ofKind = (wanted: string) =>
    definitions
      .filter(({ kind }) => kind === wanted)
      .map(({ source }) => withAllowSilence(JSON.parse(source)));
  return json(
    {
      ...Object.fromEntries(definitionKinds.map((kind) => [kind, ofKind(kind)])),
      ...(notify !== '' && { notify: JSON.parse(notify) }),
      ...(statusPage !== undefined && { status_page: JSON.parse(statusPage) }),
    },
    isPartial ? { 'X-Consul-Results-Filtered-By-ACLs': 'true' } : {},
  );
}
