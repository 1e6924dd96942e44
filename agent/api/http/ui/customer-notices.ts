/** `/v1/status/notices`: the routes with which editors post notices for customers on the status page. */
import { requireEditing } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { by, cas, forEditors, seenOf } from '../applied/definitions.ts';
import { decodeJsonBody } from '../body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';

const schemas = lazyImport(() => import('../../../../proto/schema/api/customer-notices.ts'));

export const customerNoticeRoutes = defineRoutes(schemas, {
  'GET /v1/status/notices': {
    summary: 'Lists the notices for customers that were posted on the web page or with this API.',
    ...forEditors,
    answer: 'customerNotices',
    handler: async (request: ApiRequest, { rpc, config }: RouteContext) => {
      requireEditing(request.access);
      const { HasPage, Notices } = await rpc.call('customerNotice.list', {});
      const { statusPage, ports } = config();
      return json({ HasPage: HasPage || statusPage !== null, Port: Math.max(0, ports.statusPage), Notices });
    },
  },
  'POST /v1/status/notices': {
    summary:
      'Posts a notice on the status page, and returns its `ID`. Mistakes get status 400 and JSON such as `{"Errors": [{"Path": ["Title"], "Message": "…"}]}`.',
    ...forEditors,
    query: { by, id: '32 hexadecimal digits for the `ID`. If a notice has it already, the status is 409.' },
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
    handler: saveHandler(seenNotice),
  },
  'DELETE /v1/status/notices/{id}': {
    summary: 'Deletes a notice.',
    ...forEditors,
    query: { cas, by },
    answer: 'boolean',
    handler: async (request: ApiRequest, { rpc }: RouteContext) => {
      requireEditing(request.access);
      await rpc.call('customerNotice.remove', { seen: seenNotice(request), by: request.get('by') });
      return json(true);
    },
  },
});

function saveHandler(readSeen: (request: ApiRequest) => ReturnType<typeof seenNotice> | null) {
  return async (request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<string>> => {
    requireEditing(request.access);
    const { data: notice, error } = (await schemas()).noticeInput.safeParse(decodeJsonBody(request.body));
    if (notice === undefined) {
      const Errors = error.issues.map(({ path, message }) => ({ Path: path, Message: message }));
      throw new ExpectedError('BAD_REQUEST', 'Invalid notice', { data: { Errors } });
    }
    const newId = request.get('id');
    if (!/^([\da-f]{32})?$/.test(newId))
      throw new ExpectedError('BAD_REQUEST', 'Invalid id: it must have 32 hexadecimal digits');
    const params = { notice, seen: readSeen(request), by: request.get('by'), ...(newId && { newId }) };
    return json((await rpc.call('customerNotice.put', params)).id);
  };
}

function seenNotice(request: ApiRequest) {
  const { name: id, revision } = seenOf(request);
  return { id, revision };
}
