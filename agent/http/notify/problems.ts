/** `/v1/problems`: the servers' list of what is wrong. */
import type { ListedProblem } from '../../../proto/schema/rpc/problems.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';
import type { ApiProblem } from './problems-schemas.ts';

const schemas = () => import('./problems-schemas.ts');

export const problemRoutes = defineRoutes(schemas, {
  'GET /v1/problems': {
    access: { filtered: ['node:read', 'service:read'] },
    handler: async (_request, { rpc }) => {
      const { problems, nodes, services } = await rpc.call('problems.list', {});
      return json({
        Problems: problems.map(problemJson),
        Nodes: { Alive: nodes.alive, Expected: nodes.expected },
        Services: services.map(({ name, healthy, expected }) => ({
          Name: name,
          Healthy: healthy,
          Expected: expected,
        })),
      });
    },
  },
});

/** Nobody needs to act on such a problem now. */
export function isExpectedProblem({ isStarting, withheld }: ListedProblem): boolean {
  return isStarting || withheld?.reason === 'silence' || withheld?.reason === 'maintenance';
}

function problemJson(problem: ListedProblem): ApiProblem {
  return {
    ID: problem.id,
    Kind: problem.kind,
    Severity: problem.severity,
    Status: problem.status,
    Node: problem.node,
    ServiceID: problem.kind === 'service' ? '' : problem.service,
    ServiceName: problem.serviceName,
    CheckID: problem.check,
    CheckName: problem.checkName,
    Labels: problem.labels,
    Since: isoTime(problem.sinceMs),
    Output: problem.output,
    Paused: problem.paused,
    Expected: isExpectedProblem(problem),
    Notified: problem.notified,
    Withheld: problem.withheld && { Reason: problem.withheld.reason, Text: problem.withheld.text },
    AcknowledgedBy: problem.acknowledgedBy,
  };
}
