/** All routes of the HTTP API. */

import { applyRoutes } from './applied/apply.ts';
import { cronJobRoutes } from './applied/cron-jobs.ts';
import { definitionRoutes } from './applied/definitions.ts';
import { aclRoutes } from './consul/acl.ts';
import { aclLoginRoutes } from './consul/acl-login.ts';
import { agentRoutes } from './consul/agent.ts';
import { agentCheckRoutes } from './consul/agent-checks.ts';
import { agentHealthRoutes } from './consul/agent-health.ts';
import { agentServiceRoutes } from './consul/agent-services.ts';
import { catalogRoutes } from './consul/catalog.ts';
import { registerRoutes } from './consul/catalog-register.ts';
import { coordinateRoutes } from './consul/coordinate.ts';
import { userEventRoutes } from './consul/event.ts';
import { healthRoutes } from './consul/health.ts';
import { keyringRoutes } from './consul/keyring.ts';
import { kvRoutes } from './consul/kv.ts';
import { metricRoutes } from './consul/metrics.ts';
import { monitorRoutes } from './consul/monitor.ts';
import { operatorRoutes } from './consul/operator.ts';
import { queryRoutes } from './consul/serf-query.ts';
import { sessionRoutes } from './consul/session.ts';
import { snapshotRoutes } from './consul/snapshot.ts';
import { snapshotUploadRoutes } from './consul/snapshot-uploads.ts';
import { statusRoutes } from './consul/status.ts';
import { joinTokenRoutes } from './enrollment/join-tokens.ts';
import { cursorRoutes } from './events/cursors.ts';
import { eventRoutes } from './events/event-routes.ts';
import { historyRoutes } from './events/history.ts';
import { localEventRoutes } from './events/local-events.ts';
import { reportRoutes } from './events/report.ts';
import { serverRoutes } from './forward.ts';
import { ackRoutes } from './notify/acknowledge.ts';
import { problemRoutes } from './notify/problems.ts';
import { sampleRoutes } from './notify/sample.ts';
import { silenceRoutes } from './notify/silences.ts';
import { rootRoutes } from './root.ts';
import type { DescribedRoute } from './route.ts';
import { checkValueRoutes } from './ui/check-values.ts';
import { clusterStatusRoutes } from './ui/cluster-status.ts';
import { customerNoticeRoutes } from './ui/customer-notices.ts';
import { gossipStatusRoutes } from './ui/gossip-status.ts';
import { nodeActionRoutes } from './ui/node-actions.ts';
import { ssoRoutes } from './ui/sso.ts';
import { statusPageRoutes } from './ui/status-page.ts';
import { statusSettingsRoutes } from './ui/status-settings.ts';

/**
 * The route table. The router, the OpenAPI document and the response types that the CLI commands use
 * (`Api.json`) are all derived from it.
 */
export const allRoutes = {
  ...rootRoutes,
  ...aclRoutes,
  ...aclLoginRoutes,
  ...ssoRoutes,
  ...serverRoutes,
  ...joinTokenRoutes,
  ...agentRoutes,
  ...agentCheckRoutes,
  ...agentServiceRoutes,
  ...agentHealthRoutes,
  ...catalogRoutes,
  ...registerRoutes,
  ...healthRoutes,
  ...statusRoutes,
  ...clusterStatusRoutes,
  ...gossipStatusRoutes,
  ...statusPageRoutes,
  ...statusSettingsRoutes,
  ...customerNoticeRoutes,
  ...checkValueRoutes,
  ...nodeActionRoutes,
  ...operatorRoutes,
  ...snapshotRoutes,
  ...snapshotUploadRoutes,
  ...eventRoutes,
  ...cursorRoutes,
  ...historyRoutes,
  ...reportRoutes,
  ...problemRoutes,
  ...localEventRoutes,
  ...userEventRoutes,
  ...queryRoutes,
  ...keyringRoutes,
  ...metricRoutes,
  ...kvRoutes,
  ...sessionRoutes,
  ...monitorRoutes,
  ...silenceRoutes,
  ...ackRoutes,
  ...coordinateRoutes,
  ...applyRoutes,
  ...sampleRoutes,
  ...definitionRoutes,
  ...cronJobRoutes,
} satisfies Record<string, DescribedRoute>;

type RouteKey = keyof typeof allRoutes;
type BodyOf<Key extends RouteKey> = (typeof allRoutes)[Key] extends DescribedRoute<infer Body> ? Body : never;

/** The paths of all `GET` routes, as a string type. A path parameter such as `{node}` matches any text. */
export type GetPath<Key = RouteKey> = Key extends `GET ${infer Prefix}{${string}}`
  ? `${Prefix}${string}`
  : Key extends `GET ${infer Path}`
    ? Path
    : never;

/** The type of the JSON that the API returns for a `GET` request to `Path`. */
export type JsonAt<Path> = { [Key in RouteKey]: Path extends GetPath<Key> ? BodyOf<Key> : never }[RouteKey];
