/**
 * `/v1/problems`: lists the checks, nodes, services and servers that are currently failing, as the servers track them.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { problemJson } from '../../../proto/problem-json.ts';
import { mapSliced } from '../../../proto/slices/lists.ts';
import { runSliced } from '../../../proto/slices/scheduler.ts';
import { empty, json } from '../response.ts';
import { defineRoutes } from '../route.ts';

const schemas = () => import('./problems-schemas.ts');

export const problemRoutes = defineRoutes(schemas, {
  'GET /v1/problems': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: async (_request, { rpc, clock }) => {
      const { problems, nodes, services, offset, logId } = await rpc.call('problems.list', {});
      const idsByKey = new Map(problems.map(({ key, id }) => [key, id]));
      const rows = mapSliced(problems, (problem) =>
        problemJson(
          problem,
          problem.causes.flatMap((key) => idsByKey.get(key) ?? []),
        ),
      );
      return json({
        Problems: await runSliced(clock, rows),
        Nodes: { Alive: nodes.alive, Expected: nodes.expected },
        Services: services.map(({ name, healthy, expected }) => ({
          Name: name,
          Healthy: healthy,
          Expected: expected,
        })),
        Offset: offset,
        Log: logId,
      });
    },
  },
  'PUT /v1/problems/retire': {
    access: 'operator:write',
    handler: async (request, { rpc }) => {
      const name = request.get('service');
      if (name === '') throw new ExpectedError('BAD_REQUEST', 'Missing value for service');
      if ((await rpc.call('service.retire', { name })).isRetired) return empty();
      throw new ExpectedError(
        'NOT_FOUND',
        `no failed instance of the service ${JSON.stringify(name)} was deregistered, so there is nothing to retire. To retire a host, run \`rollcall force-leave\``,
      );
    },
  },
});
