/** `/v1/status/notices`: the routes with which editors post notices for customers on the status page. */
import { editPermissions, requireEditing } from '../../../../proto/acl/editor.ts';
import { isRecord } from '../../../../proto/encoding/type-guards.ts';
import { ExpectedError, errorCodeHeader, isExpected } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { notFinalizedText } from '../../../../proto/version.ts';
import { decodeJsonBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';

const schemas = lazyImport(() => import('../../../../proto/schema/api/customer-notices.ts'));

const forEditors = {
  access: { inHandler: editPermissions },
  rights: 'the token needs `editor:write` or `operator:write`.',
} as const;
const by = 'Name of the author. For an editor, the name of the token takes precedence.';
const cas = 'Required: the `Revision` that you have read.';

export const customerNoticeRoutes = defineRoutes(schemas, {
  'GET /v1/status/notices': {
    summary: 'Lists the notices for customers that were posted on the web page or with this API.',
    ...forEditors,
    answer: 'customerNotices',
    handler: async (request: ApiRequest, { rpc, config }: RouteContext) => {
      requireEditing(request.access);
      const { HasPage, Notices } = await rpc.call('customerNotice.list', {}).catch(explainOldServer);
      const { statusPage, ports } = config();
      return json({ HasPage: HasPage || statusPage !== null, Port: Math.max(0, ports.statusPage), Notices });
    },
  },
  'POST /v1/status/notices': {
    summary:
      'Posts a notice on the status page, and returns its `ID`. Mistakes get status 400 and JSON such as `{"Errors": [{"Path": ["Title"], "Message": "…"}]}`.',
    ...forEditors,
    query: { by },
    body: 'noticeInput',
    answer: 'text',
    handler: saveHandler(() => null),
  },
  'PUT /v1/status/notices/{id}': {
    summary: 'Replaces a notice. Status 409 means that the notice was changed or deleted in the meantime.',
    ...forEditors,
    query: { cas, by },
    body: 'noticeInput',
    answer: 'text',
    handler: saveHandler(seenOf),
  },
  'DELETE /v1/status/notices/{id}': {
    summary: 'Deletes a notice.',
    ...forEditors,
    query: { cas, by },
    answer: 'boolean',
    handler: async (request: ApiRequest, { rpc }: RouteContext) => {
      requireEditing(request.access);
      await rpc.call('customerNotice.remove', { seen: seenOf(request), by: request.get('by') });
      return json(true);
    },
  },
});

function saveHandler(readSeen: (request: ApiRequest) => ReturnType<typeof seenOf> | null) {
  return async (request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<string>> => {
    requireEditing(request.access);
    const { data: notice, error } = (await schemas()).noticeInput.safeParse(decodeJsonBody(request.body));
    if (notice === undefined)
      return mistakes({
        Errors: error.issues.map(({ path, message }) => ({ Path: path, Message: message })),
      });
    try {
      const params = { notice, seen: readSeen(request), by: request.get('by') };
      return json((await rpc.call('customerNotice.put', params)).id);
    } catch (error) {
      if (isExpected(error, 'BAD_REQUEST') && isRecord(error.data)) return mistakes(error.data);
      return explainOldServer(error);
    }
  };
}

function mistakes(body: object): ApiResponse {
  const headers = { 'Content-Type': 'application/json', [errorCodeHeader]: 'BAD_REQUEST' };
  return text(400, JSON.stringify(body), headers);
}

/** A server of release 1.2 lacks the methods. */
function explainOldServer(error: unknown): never {
  if (!isExpected(error, 'PROTOCOL')) throw error;
  throw new ExpectedError('BAD_REQUEST', notFinalizedText('posting notices'));
}

function seenOf(request: ApiRequest) {
  const id = request.required('Missing ID');
  const revision = request.count('cas', 1);
  if (revision !== null) return { id, revision };
  throw new ExpectedError('BAD_REQUEST', 'Missing cas: send the Revision of the notice that you have read');
}
