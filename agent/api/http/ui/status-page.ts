/**
 * The public status page (`status_page`). It needs no token, because only the configuration decides what is
 * published. A request cannot ask for anything else. Only `ports.status_page` serves what `rollcall apply`
 * has stored, so that an `apply` publishes nothing on a port that the host has opened for another purpose.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { every } from '../../../../proto/runtime/tasks/tasks.ts';
import type { Availability, StatusPage } from '../../../../proto/schema/status-page.ts';
import { readLogo } from '../../../../proto/status-page/logo.ts';
import { looksLikeAddress } from '../../../../proto/status-page/published-nodes.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { Calendar } from '../../../../proto/time/period.ts';
import {
  type StatusPageConfig,
  withAppliedPage,
  withPageZone,
  type ZonedPage,
} from '../../../config/status-page-config.ts';
import { ResponseCache } from '../consul/response-cache.ts';
import type { HttpContext } from '../context.ts';
import { type Days, daysSince, readAvailability } from '../events/history.ts';
import { compress } from '../json/json-body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, stream } from '../response.ts';
import { page, rootRoutes } from '../root.ts';
import { defineRoutes, type RouteContext, type Routes } from '../route.ts';
import { noticeOf, readAnnouncements, stillAnnounced } from './announcements.ts';
import {
  AppliedPageReader,
  type AppliedSource,
  expectServers,
  nothingApplied,
} from './applied-page-reader.ts';
import { feedEntries, type SavedFeeds } from './feed-entries.ts';
import { NoticeList } from './notice-list.ts';
import { type PageOrigin, savePage } from './saved-page.ts';

const daysShown = 90;
const timeoutMs = 3_000;
const saveIntervalMs = 10_000;
/** Each title needs a request of its own. */
const titlesIntervalMs = 60_000;

const forAnyone = { access: 'anyone', anyHost: true } as const;

const feedType = 'application/atom+xml';
const feedModule = lazyImport(() => import('./atom-feed.ts'));
/** How long all subscribers share one feed. */
const feedSharedMs = 1_000;

export const statusPageRoutes = defineRoutes(() => import('../../../../proto/schema/status-page.ts'), {
  'GET /status': {
    summary: 'Serves the public status page.',
    answer: 'text/html',
    ...forAnyone,
    handler: (_request, context) => html(context, nothingApplied),
  },
  'GET /v1/status/page': {
    summary:
      'Returns the data of the public status page, or status 404 if there is none. A page that was stored with `rollcall apply` is served only on `ports.status_page`.',
    answer: 'statusPage',
    ...forAnyone,
    handler: async (_request, context) => data(context, await onlyNotices(context)),
  },
  'GET /v1/status/logo': {
    summary: 'Serves the logo of the public status page: a PNG, JPEG or WebP image.',
    query: { v: 'The version in `Logo`, with which browsers keep the image.' },
    answer: 'application/octet-stream',
    ...forAnyone,
    handler: (request, context) => logo(context, nothingApplied, request),
  },
  'GET /feed.atom': {
    summary: 'Serves the notices and the planned work of the public status page as an Atom feed.',
    answer: feedType,
    ...forAnyone,
    handler: async (_request, context) => feed(context, await onlyNotices(context), 'otherPorts'),
  },
});

/** Returns all routes that one listener on `ports.status_page` serves. */
export function statusListenerRoutes(): Routes {
  const routeOf = (
    respond: (
      ...given: Parameters<typeof logo>
    ) => ApiResponse<StatusPage> | Promise<ApiResponse<StatusPage>>,
  ) => ({
    ...forAnyone,
    handler: async (request: ApiRequest, context: RouteContext) =>
      respond(context, await sharedBy(context).reader.read(context), request),
  });
  return {
    'GET /': routeOf(html),
    'GET /status': routeOf(html),
    'GET /v1/status/page': routeOf(data),
    'GET /v1/status/logo': routeOf(logo),
    'GET /feed.atom': routeOf((context, applied) => feed(context, applied)),
    'GET /ui/assets/{file}': rootRoutes['GET /ui/assets/{file}'],
  };
}

/** Keeps the saved copy current without visitors, because they often come only when something is down. */
export async function keepPageSaved(context: HttpContext, signal: AbortSignal): Promise<void> {
  const { clock, config } = context;
  expectServers(context, signal);
  let titlesDueMs = clock.nowMs();
  await every({ clock, signal, intervalMs: saveIntervalMs, firstMs: 0 }, async () => {
    const applied = await sharedBy(context).reader.read(context);
    if (applied.isStale) return;
    const hasOwnPage = applied.source !== '' && config().statusPage !== null;
    const pages = hasOwnPage ? [applied, withoutBlock(applied)] : [applied];
    if (clock.nowMs() >= titlesDueMs) {
      for (const page of pages) await saveTitles(context, page);
      titlesDueMs = clock.nowMs() + titlesIntervalMs;
    }
    for (const page of pages) await readNotices(configOf(context, page), context, page);
  }).catch((error: unknown) => context.onBug(error, '/status'));
}

async function saveTitles(context: HttpContext, applied: AppliedSource): Promise<void> {
  const { groups, timezone } = configOf(context, applied);
  const entries = groups.flatMap(({ services }) => services).filter(({ showsTitle }) => showsTitle);
  const [calendar, nowWallMs] = [new Calendar(timezone), context.clock.wallMs()];
  const today = daysSince(calendar, calendar.dayStart(nowWallMs, 0), nowWallMs);
  await readAll(entries, today, context, originOf(applied));
}

/** What the visitors of one listener share, so that more visitors do not add load. */
interface Shared {
  readonly reader: AppliedPageReader;
  readonly notices: NoticeList;
  feed?: { readonly endMs: number; readonly body: Promise<{ plain: Buffer; gzipped: Buffer }> };
}
const listeners = new WeakMap<HttpContext, Shared>();

function sharedBy(context: HttpContext): Shared {
  if (!listeners.has(context))
    listeners.set(context, { reader: new AppliedPageReader(), notices: new NoticeList() });
  return listeners.get(context)!;
}

/** On other ports, the page in the agent's files gets the posted notices, but not the applied block. */
async function onlyNotices(context: RouteContext): Promise<AppliedSource> {
  requirePage(context, nothingApplied);
  return withoutBlock(await sharedBy(context).reader.read(context));
}

const withoutBlock = (applied: AppliedSource): AppliedSource => ({ ...applied, source: '', logo: undefined });

/**
 * Cache of the page's data. All visitors share one response, so more visitors do not add load on the servers.
 * The key is the page in the agent's files, so that a reload starts a new cache, or else the listener's context.
 */
const caches = new WeakMap<StatusPageConfig | RouteContext, ResponseCache>();

function html(context: RouteContext, applied: AppliedSource) {
  requirePage(context, applied);
  return page('status.html');
}

async function data(context: RouteContext, applied: AppliedSource): Promise<ApiResponse<StatusPage>> {
  requirePage(context, applied);
  const { source, version, isStale } = applied;
  const inFiles = context.config().statusPage;
  // A page without entries and notices would look as if there were nothing to report.
  if (isStale && source === '' && inFiles === null)
    throw new ExpectedError('NO_LEADER', 'The status page cannot be loaded, because no server answers.');
  const cache = caches.getOrInsertComputed(inFiles ?? context, () => new ResponseCache(context.clock));
  const key = `${originOf(applied)}${isStale ? ' stale' : ''}`;
  const read = () => readPage(context, applied);
  return json<StatusPage>(await cache.get(key, version, read), { 'Cache-Control': 'no-cache' });
}

const originOf = ({ source }: AppliedSource): PageOrigin => (source === '' ? 'files' : 'applied');

const versionOf = (logo: string) => createHash('sha256').update(logo).digest('hex').slice(0, 16);

function logo(context: RouteContext, applied: AppliedSource, request: ApiRequest): ApiResponse {
  const url = applied.logo ?? context.config().statusPage?.logo ?? '';
  const image = readLogo(url);
  if (image === null) throw new ExpectedError('NOT_FOUND', 'The status page has no logo.');
  const bytes = Buffer.from(image.base64, 'base64');
  const headers = {
    'Content-Type': image.type,
    'Content-Length': String(bytes.length),
    'Cache-Control': request.get('v') === versionOf(url) ? 'public, max-age=31536000, immutable' : 'no-cache',
    'X-Content-Type-Options': 'nosniff',
    'Content-Security-Policy': "default-src 'none'; sandbox",
  };
  return stream(headers, async (response) => void response.end(bytes));
}

/** Returns what the public port would serve. An `img` cannot send a token, so the logo is included. */
export async function previewPage(ofCaller: RouteContext): Promise<StatusPage> {
  const context = { ...ofCaller, rpc: ofCaller.agentRpc };
  const applied = await sharedBy(context).reader.read(context);
  const { logo } = configOf(context, applied);
  return { ...(await readPage(context, applied)), ...(logo && { Logo: logo }) };
}

async function feed(
  context: RouteContext,
  applied: AppliedSource,
  ports: keyof SavedFeeds = 'statusPort',
): Promise<ApiResponse> {
  requirePage(context, applied);
  const shared = sharedBy(context);
  const build = async () => {
    const { atomFeed } = await feedModule();
    const config = configOf(context, applied);
    const { notices, isComplete, unlisted } = await readNotices(config, context, applied, true);
    const saved = context.savedFeeds.read() ?? {};
    const entries = feedEntries(saved[ports] ?? [], notices, isComplete, context.clock.wallMs(), unlisted);
    if (!isDeepStrictEqual(entries, saved[ports] ?? []))
      context.savedFeeds.write({ ...saved, [ports]: entries });
    const plain = Buffer.from(atomFeed(config, entries));
    return { plain, gzipped: await compress(plain) };
  };
  const nowMs = context.clock.nowMs();
  if (shared.feed === undefined || shared.feed.endMs <= nowMs)
    shared.feed = { endMs: nowMs + feedSharedMs, body: build() };
  const headers = { 'Content-Type': `${feedType}; charset=utf-8`, 'Cache-Control': 'no-cache' };
  return { status: 200, headers, constant: await shared.feed.body };
}

async function readNotices(
  config: ZonedPage,
  context: HttpContext,
  applied: AppliedSource,
  withPast = false,
) {
  const announced = applied.isStale ? undefined : await readAnnouncements(config, context, withPast);
  const [origin, nowWallMs] = [originOf(applied), context.clock.wallMs()];
  // The feed has its own copy of what it has announced.
  if (announced && !withPast)
    savePage(context, ({ announcements }) => ({
      announcements: { ...announcements, [origin]: announced.announcements },
    }));
  const saved = (!withPast && context.savedPage.read()?.announcements?.[origin]) || [];
  const planned = announced?.announcements ?? stillAnnounced(saved, config, nowWallMs);
  const stored = [...applied.notices, ...planned.map(noticeOf)];
  const notices = sharedBy(context).notices.build(config, stored, applied.isStale, nowWallMs);
  return { notices, isComplete: announced !== undefined, unlisted: announced?.unlisted };
}

/** An entry that shows the title of its node has the last known title as its name. */
function configOf({ config, savedPage }: HttpContext, applied: AppliedSource): ZonedPage {
  const { source, logo, timezone } = applied;
  const page = withAppliedPage(config().statusPage, { ...JSON.parse(source || '{}'), logo });
  const titles = new Map(savedPage.read()?.titles?.[originOf(applied)]);
  const groups = page.groups.map(({ name, services }) => ({
    name,
    services: services.map((entry) => ({
      ...entry,
      name: (entry.showsTitle && titles.get(entry.subject)) || entry.name,
    })),
  }));
  return withPageZone({ ...page, groups }, timezone);
}

/** Throws NOT_FOUND if it is certain that there is no page. */
function requirePage({ config }: RouteContext, { source, isStale }: AppliedSource): void {
  if (config().statusPage !== null || source !== '' || isStale) return;
  throw new ExpectedError(
    'NOT_FOUND',
    'There is no status page on this port: store status_page with `rollcall apply`, and open ports.status_page of a server or client agent.',
  );
}

async function readPage(context: RouteContext, applied: AppliedSource): Promise<StatusPage> {
  const config = configOf(context, applied);
  const nowWallMs = context.clock.wallMs();
  const calendar = new Calendar(config.timezone);
  const days = daysSince(calendar, calendar.dayStart(nowWallMs, 1 - daysShown), nowWallMs);
  const entries = config.groups.flatMap(({ services }) => services);
  const found = applied.isStale
    ? null
    : await readAll(entries, days, context, originOf(applied)).catch((error: unknown) => {
        // Do not publish the error message, which may contain names and addresses of servers.
        if (isExpected(error)) return null;
        throw error;
      });
  // `readAll` may have saved other titles.
  const titled = configOf(context, applied);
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
    ...(config.description && { Description: config.description }),
    ...(config.link && { Link: config.link }),
    ...(config.logo && { Logo: `v1/status/logo?v=${versionOf(config.logo)}` }),
    Time: now,
    Timezone: config.timezone,
    Stale: found === null,
    Groups: titled.groups.map((group) => ({
      Name: group.name,
      Services: group.services.map((entry) => ({
        Name: entry.name,
        ...(found?.get(keyOf(entry)) ?? unknown),
      })),
    })),
    Incidents: (await readNotices(titled, context, applied)).notices,
  };
}

const keyOf = ({ kind, subject }: { kind: string; subject: string }) => `${kind} ${subject}`;

/**
 * Reads the uptime data of these entries of the status page, and saves their titles. Returns null if
 * there is no leader, because the current status is then unknown.
 */
async function readAll(
  entries: StatusPageConfig['groups'][number]['services'],
  days: Days,
  context: HttpContext,
  origin: PageOrigin,
) {
  const { rpc } = context;
  if ((await rpc.call('status', {}, { timeoutMs })).leaderName === '') return null;
  const found = new Map<string, Availability>();
  const titles: Array<readonly [node: string, title: string]> = [];
  // Read one entry at a time, so that the server can do other work in between.
  for (const entry of entries) {
    const { kind, subject, name, showsTitle } = entry;
    const { title, ...availability } = await readAvailability(rpc, kind, subject, days);
    found.set(keyOf(entry), availability);
    // The servers do not know a page in this agent's files, so they cannot refuse the removal of a title that
    // it shows. The last title then stays in the place of an address.
    if (showsTitle && (title || looksLikeAddress(subject))) titles.push([subject, title || name]);
  }
  savePage(context, (saved) => ({ titles: { ...saved.titles, [origin]: titles } }));
  return found;
}
