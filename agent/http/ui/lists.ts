/**
 * `/v1/lists/…`: paged lists for the web page and the commands. Each response has one page of rows, and counts for the
 * whole list. The servers select the rows.
 */
import type { ListQuery, NameQuery, PageQuery } from '../../../proto/rpc.ts';
import { problemJson } from '../notify/problems.ts';
import type { ApiRequest } from '../request.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';

const limitDefault = 100;
const limitMax = 1_000;
const outputDefault = 500;
const access = { filtered: ['node:read', 'service:read'] } as const;

const schemas = () => import('./lists-schemas.ts');

export const listRoutes = defineRoutes(schemas, {
  'GET /v1/lists/checks': {
    access,
    handler: async (request, { rpc }) => json(await rpc.call('lists.checks', listQuery(request))),
  },
  'GET /v1/lists/instances': {
    access,
    handler: async (request, { rpc }) => json(await rpc.call('lists.instances', listQuery(request))),
  },
  'GET /v1/lists/nodes': {
    access,
    handler: async (request, { rpc }) => json(await rpc.call('lists.nodes', listQuery(request))),
  },
  'GET /v1/lists/services': {
    access,
    handler: async (request, { rpc }) => json(await rpc.call('lists.services', listQuery(request))),
  },
  'GET /v1/lists/map': {
    access,
    handler: async (request, { rpc }) => json(await rpc.call('lists.map', { group: request.get('group') })),
  },
  'GET /v1/lists/problems': {
    access,
    handler: async (request, { rpc }) => {
      const { counts, matching, entries } = await rpc.call('lists.problems', {
        ...pageQuery(request),
        expected: request.get('expected') === '' ? null : request.flag('expected'),
        grouped: request.flag('grouped'),
        inGroup: request.get('in-group'),
      });
      const Rows = entries.map(({ problem, nodeKind, group, related, relatedCount }) => ({
        Problem: problemJson(problem, problem.causes),
        NodeKind: nodeKind,
        Group: group,
        Related: related.map((each) => problemJson(each, each.causes)),
        RelatedCount: relatedCount,
      }));
      return json({ Counts: counts, Matching: matching, Rows });
    },
  },
  'GET /v1/lists/locks': {
    access: { filtered: ['key:read', 'session:read'] },
    handler: async (request, { rpc }) => {
      const { text, offset, limit } = pageQuery(request);
      return json(await rpc.call('lists.locks', { text, offset, limit, status: request.get('status') }));
    },
  },
  'GET /v1/lists/names': {
    access,
    handler: async (request, { rpc }) => {
      const { names, matching, total } = await rpc.call('lists.names', {
        // The cast is safe because the servers reject unknown field names.
        fields: request.all('field') as NameQuery['fields'],
        prefix: request.get('prefix'),
        near: request.get('near'),
      });
      return json({ Names: names, Matching: matching, Total: total });
    },
  },
});

function pageQuery(request: ApiRequest): PageQuery {
  return {
    node: request.get('node'),
    service: request.get('service'),
    check: request.get('check'),
    text: request.get('q'),
    offset: request.count('offset', 0) ?? 0,
    limit: Math.min(limitMax, request.count('limit', 0) ?? limitDefault),
    outputMax: request.count('output', 0) ?? outputDefault,
  };
}

function listQuery(request: ApiRequest): ListQuery {
  return {
    ...pageQuery(request),
    // The cast is safe because the servers reject unknown kinds.
    kind: request.get('kind') as ListQuery['kind'],
    named: request.get('named'),
    recorded: request.flag('recorded'),
    statuses: request.all('status'),
    tag: request.get('tag'),
    label: request.get('label'),
    group: request.get('group'),
    inGroup: request.get('in-group'),
    withChoices: request.flag('choices'),
  };
}
