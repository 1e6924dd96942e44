/**
 * The public status page (`status_page`). It needs no token, because only the configuration decides what is
 * published. A request cannot ask for anything else.
 */
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { Availability, StatusPage } from '../../../../proto/schema/status-page.ts';
import { isoTime } from '../../../../proto/text/iso-time.ts';
import { Calendar } from '../../../../proto/text/period.ts';
import type { StatusPageConfig } from '../../../config/agent-config.ts';
import { ResponseCache } from '../consul/response-cache.ts';
import { type Days, daysSince, readAvailability } from '../events/history.ts';
import { type ApiResponse, json } from '../response.ts';
import { page, rootRoutes } from '../root.ts';
import { defineRoutes, type Route, type RouteContext, type Routes } from '../route.ts';

const daysShown = 90;
const timeoutMs = 3_000;

const html: Route<never> = {
  access: 'anyone',
  anyHost: true,
  handler: (_request, context) => {
    configOf(context);
    return page('status.html');
  },
};

export const statusPageRoutes = defineRoutes(() => import('../../../../proto/schema/status-page.ts'), {
  'GET /status': { summary: 'Serves the public status page.', answer: 'text/html', ...html },
  'GET /v1/status/page': {
    summary:
      'Returns the data of the public status page. The status is 404 if the configuration of this agent has no `status_page`.',
    access: 'anyone',
    answer: 'statusPage',
    anyHost: true,
    handler: (_request, context) => respond(context),
  },
});

/** All routes that the `ports.status_page` listener serves. */
export const statusListenerRoutes: Routes = {
  ...statusPageRoutes,
  'GET /': html,
  'GET /ui/assets/{file}': rootRoutes['GET /ui/assets/{file}'],
};

/**
 * Cache of the page's data. All visitors share one response, so more visitors do not add load on the servers.
 * A reload starts a new cache.
 */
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
  const nowWallMs = context.clock.wallMs();
  const calendar = new Calendar(config.timezone);
  const days = daysSince(calendar, calendar.dayStart(nowWallMs, 1 - daysShown), nowWallMs);
  const found = await readAll(config, days, context).catch((error: unknown) => {
    // Do not publish the error message, which may contain names and addresses of servers.
    if (isExpected(error)) return null;
    throw error;
  });
  const now = new Date(context.clock.wallMs()).toISOString();
  const period = { Since: isoTime(days.sinceWallMs), Until: now };
  const unknown = {
    Status: '',
    StatusSince: '',
    ...period,
    Uptime: null,
    Estimated: false,
    Spans: [],
    Days: [],
  };
  return {
    Title: config.title,
    Time: now,
    Timezone: config.timezone,
    Stale: found === null,
    Groups: config.groups.map((group) => ({
      Name: group.name,
      Services: group.services.map((entry) => ({ Name: entry.name, ...(found?.get(entry) ?? unknown) })),
    })),
    Incidents: config.incidents.map(({ title, text, start, end }) => ({
      Title: title,
      Text: text,
      Start: start,
      End: end,
    })),
  };
}

/**
 * Reads the uptime data of every service and node on the status page, keyed by their entries in the
 * configuration. Returns null if there is no leader, because the current status is then unknown.
 */
async function readAll({ groups }: StatusPageConfig, days: Days, { rpc }: RouteContext) {
  if ((await rpc.call('status', {}, { timeoutMs })).leaderName === '') return null;
  const found = new Map<object, Availability>();
  // Read one entry at a time, so that the server can do other work in between.
  for (const entry of groups.flatMap(({ services }) => services))
    found.set(entry, await readAvailability(rpc, entry.kind, entry.subject, days));
  return found;
}
