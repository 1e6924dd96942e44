/**
 * `/v1/problems`: lists the checks, nodes, services and servers that are currently failing, as the servers
 * track them.
 */

import { ExpectedError } from '../../../../proto/errors.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { problemJson } from '../../../../proto/schema/problem-json.ts';
import { empty, json } from '../response.ts';
import { defineRoutes } from '../route.ts';

export const problemRoutes = defineRoutes(() => import('./problems-schemas.ts'), {
  'GET /v1/problems': {
    summary:
      'Lists everything that is failing or flapping now. For each problem, the response says who was notified, or why nobody was. The request fails while the servers have no leader.',
    access: { filtered: ['node:read', 'service:read'] },
    answer: 'problemList',
    handler: async (_request, { rpc, clock }) => {
      const { problems, nodes, services, offset, logId } = await rpc.call('problems.list', {
        keepsFlapping: true,
      });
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
    summary:
      'Stops counting the deregistered instances of a service as failed, as `rollcall retire` does. An instance that was deregistered while it was failing can otherwise keep the service reported as unhealthy, even if you removed the instance on purpose. The status is 404 if the service has no such instance.',
    access: 'operator:write',
    query: { service: 'Name of the service.', by: 'Name of the author.' },
    handler: async (request, { rpc }) => {
      const name = request.get('service');
      if (name === '') throw new ExpectedError('BAD_REQUEST', 'Missing value for service');
      if ((await rpc.call('service.retire', { name, by: request.get('by') })).isRetired) return empty();
      throw new ExpectedError(
        'NOT_FOUND',
        `no failed instance of the service ${JSON.stringify(name)} was deregistered, so there is nothing to retire. To retire a host, run \`rollcall force-leave\``,
      );
    },
  },
});
