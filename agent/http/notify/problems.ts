/** `/v1/problems`: the servers' list of what is wrong. */
import { stoppingMs } from '../../../proto/schema/constants.ts';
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
      const idsByKey = new Map(problems.map(({ key, id }) => [key, id]));
      return json({
        Problems: problems.map((problem) => problemJson(problem, idsByKey)),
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
export function isExpectedProblem({
  isStarting,
  withheld,
  paused,
  failingMs,
  earlierMs,
  notified,
}: ListedProblem): boolean {
  const isStopping = paused === 'deregistered' && failingMs - earlierMs < stoppingMs && notified.length === 0;
  return isStarting || isStopping || withheld?.reason === 'silence' || withheld?.reason === 'maintenance';
}

function problemJson(problem: ListedProblem, idsByKey: ReadonlyMap<string, string>): ApiProblem {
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
    Causes: problem.causes.flatMap((key) => idsByKey.get(key) ?? []),
    Paused: problem.paused,
    Expected: isExpectedProblem(problem),
    Notified: problem.notified,
    Withheld: problem.withheld && { Reason: problem.withheld.reason, Text: problem.withheld.text },
    AcknowledgedBy: problem.acknowledgedBy,
  };
}
