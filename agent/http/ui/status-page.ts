/** The public status page (`status_page`). It needs no token: the configuration selects what is published, and the request selects nothing. */
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { ProblemList } from '../../../proto/schema/rpc/problems.ts';
import type { Availability, StatusPage } from '../../../proto/schema/status-page.ts';
import type { StatusPageConfig } from '../../config/agent-config.ts';
import { ResponseCache } from '../consul/response-cache.ts';
import { readAvailability } from '../events/history.ts';
import { type ApiResponse, json } from '../response.ts';
import { page, rootRoutes } from '../root.ts';
import { defineRoutes, type Route, type RouteContext, type Routes } from '../route.ts';

const historyMs = 30 * 86_400_000;
const timeoutMs = 3_000;

const html: Route<never> = {
  access: 'anyone',
  anyHost: true,
  handler: (_request, context) => {
    configOf(context);
    return page('status.html');
  },
};

const schemas = () => import('./status-page-schemas.ts');

export const statusPageRoutes = defineRoutes(schemas, {
  'GET /status': html,
  'GET /v1/status/page': {
    access: 'anyone',
    anyHost: true,
    handler: (_request, context) => respond(context),
  },
});

/** All routes of `ports.status_page`. */
export const statusListenerRoutes: Routes = {
  ...statusPageRoutes,
  'GET /': html,
  'GET /ui/assets/{file}': rootRoutes['GET /ui/assets/{file}'],
};

/** All visitors share one response, so their number does not change the load of the servers. A reload starts a new cache. */
const caches = new WeakMap<StatusPageConfig, ResponseCache>();

async function respond(context: RouteContext): Promise<ApiResponse<StatusPage>> {
  const config = configOf(context);
  const cache = caches.get(config) ?? new ResponseCache(context.clock);
  caches.set(config, cache);
  return json<StatusPage>(await cache.get('', '', () => readPage(config, context)), {
    'Cache-Control': 'no-cache',
  });
}

function configOf({ config }: RouteContext): StatusPageConfig {
  const { statusPage } = config();
  if (statusPage !== null) return statusPage;
  throw new ExpectedError(
    'NOT_FOUND',
    'This agent has no status page: add status_page to its configuration.',
  );
}

async function readPage(config: StatusPageConfig, context: RouteContext): Promise<StatusPage> {
  const found = await readServices(config, context).catch((error: unknown) => {
    // The message is not published: it may have names and addresses of servers.
    if (isExpected(error)) return null;
    throw error;
  });
  const now = new Date(context.clock.wallMs()).toISOString();
  const unknown = { Status: '', Until: now, Spans: [] };
  return {
    Title: config.title,
    Time: now,
    Stale: found === null,
    Groups: config.groups.map((group) => ({
      Name: group.name,
      Services: group.services.map(({ service, name }) => ({
        Name: name,
        ...(found?.get(service) ?? unknown),
      })),
    })),
    Incidents: config.incidents.map(({ title, text, start, end }) => ({
      Title: title,
      Text: text,
      Start: start,
      End: end,
    })),
  };
}

/** By the name of the service. Null without a leader: the catalog would show failed services as passing. */
async function readServices({ groups }: StatusPageConfig, { rpc, clock }: RouteContext) {
  if ((await rpc.call('status', {}, { timeoutMs })).leaderName === '') return null;
  const list = await rpc.call('problems.list', { ofServices: true }, { timeoutMs });
  const found = new Map<string, Availability>();
  // One after the other, so that the server does other work in between.
  for (const { service } of groups.flatMap(({ services }) => services)) {
    const history = await readAvailability(rpc, service, Math.max(0, clock.wallMs() - historyMs));
    found.set(service, { ...history, Status: currentStatus(service, list, history.Status) });
  }
  return found;
}

/** `recorded` is the newest status of the history, which knows neither `min_passing` nor the hosts that were shut down. */
export function currentStatus(
  service: string,
  { problems, services }: ProblemList,
  recorded: string,
): string {
  const counts = services.find(({ name }) => name === service);
  if (counts === undefined || recorded === 'maintenance') return recorded;
  const isFailing = problems.some(({ kind, serviceName }) => kind === 'service' && serviceName === service);
  if (!isFailing && counts.stopped === 0) return recorded;
  return counts.healthy > 0 ? 'degraded' : 'critical';
}
