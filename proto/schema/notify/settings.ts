/**
 * The `notify` block in the configuration of servers: routes, templates and outage detection. The schemas of
 * the receivers are in `receivers.ts`.
 */
import * as z from 'zod';
import { durationRule, formatDuration, parseDuration } from '../../time/duration.ts';
import { builtInChecks } from '../built-in-checks.ts';
import { withheldLabels } from '../refused-check.ts';
import { isTimezone, parseTimeRange, parseWeekdays, type RouteHours } from './hours.ts';
import { findTemplateError } from './placeholders.ts';
import { isForPeople, type ReceiverConfig, receiverConfig } from './receivers.ts';

export type { ReceiverConfig } from './receivers.ts';

export type Severity = 'critical' | 'warning';

/**
 * The conditions by which a notification route selects problems. The lists are patterns for
 * `matchesPatterns`.
 */
export interface RouteMatch {
  /** Kinds of problem to match: `check`, `node` or `service`. */
  readonly kind?: readonly string[];
  readonly node?: readonly string[];
  readonly site?: readonly string[];
  /** Id or name of a service. */
  readonly service?: readonly string[];
  /** Id or name of a check. */
  readonly check?: readonly string[];
  readonly tag?: readonly string[];
  readonly severity?: readonly string[];
  readonly datacenter?: readonly string[];
  readonly labels?: Readonly<Record<string, readonly string[]>>;
  readonly meta?: Readonly<Record<string, readonly string[]>>;
}

/** As the `receiver` of a route, this chooses silence, unless a receiver has that name. */
export const nobody = 'nobody';

export interface RouteConfig {
  /** A written route without receivers sends to nobody. */
  readonly receivers: readonly string[];
  /** Only a default route has this: the receivers that it also notifies if a definition names them. */
  readonly nameable?: readonly string[];
  /** The `receivers` of a default route that get only what no written route takes. */
  readonly ofRest?: readonly string[];
  /** Set for a default route that applies only to what no earlier route sends to anybody. */
  readonly isLastResort?: true;
  /** The days and hours in which the route applies, or null if it always applies. */
  readonly hours: RouteHours | null;
  readonly match: RouteMatch;
  /** How long a problem must last before it is notified. Null means the default for the kind of problem. */
  readonly delayMs: number | null;
  /**
   * The fields and labels by which problems are grouped: problems with the same values are notified together,
   * as one incident. Null means a separate incident for each node and check.
   */
  readonly group: readonly string[] | null;
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  /** Interval at which the notification is repeated, or null if it is not repeated. */
  readonly repeatMs: number | null;
  /** Without `repeatMs`: the receivers to which a critical problem is repeated, each with its interval. */
  readonly reminders?: ReadonlyArray<readonly [receiver: string, intervalMs: number]>;
  readonly resolved: boolean;
  /** Whether to send only one notification while a check is flapping. If false, every change is notified. */
  readonly flapping: boolean;
  /**
   * Additional receivers to notify if nobody has acknowledged the problem after `afterMs`, or null for no
   * escalation.
   */
  readonly escalation: { readonly afterMs: number; readonly receivers: readonly string[] } | null;
}

export interface NotifyConfig {
  /** Address of the web page, without a slash at the end; '' if there is none. */
  readonly pageUrl: string;
  readonly receivers: readonly ReceiverConfig[];
  /** The configured routes, followed by the default routes. */
  readonly routes: readonly RouteConfig[];
  /** Set if no routes are configured. */
  readonly hasDefaultRoutes?: true;
  /** The setting `warnings_after` in milliseconds, or `never`. Absent for the default. */
  readonly warningsAfterMs?: number | 'never';
  readonly templates: { readonly title?: string; readonly text?: string };
  /** Time zone of the times in titles and texts. Absent for the default, UTC. */
  readonly timezone?: string;
  readonly outage: OutageConfig;
  readonly heartbeat: { readonly url: string; readonly intervalMs: number } | null;
  /** Receivers that the servers notify directly when they have lost their quorum. */
  readonly onQuorumLoss: readonly string[];
  /** Set if `on_quorum_loss` is written. */
  readonly hasQuorumList?: true;
}

/** How many failures must happen at about the same time to be notified together as one outage. */
export interface OutageConfig {
  /**
   * Share (0 to 1) of the nodes in a datacenter, or of the checks with one tag, that must fail for an outage.
   */
  readonly share: number;
  /** Minimum number of failures for an outage, regardless of the share. */
  readonly min: number;
  readonly withinMs: number;
}

function duration(minMs: number, min: string) {
  return z.string(durationRule).superRefine((text, context) => {
    const parsed = parseDuration(text);
    const add = (message: string) => context.addIssue({ code: 'custom', message });
    if (!parsed.ok) add(`${durationRule}, not "${text}"`);
    else if (parsed.ms < minMs) add(`must be at least ${min}`);
  });
}

const texts = z.union(
  [z.string().min(1), z.array(z.string().min(1)).min(1)],
  'must be a text or a list of texts',
);
const httpUrl = z.url({ protocol: /^https?$/, error: 'must be a URL such as https://rollcall.example.com' });
const timezone = z.string().refine(isTimezone, 'must be a time zone such as Europe/Berlin');
const severity = z.enum(['critical', 'warning']);
const kind = z.enum(['check', 'node', 'service']);

function textsFor(parse: (text: string) => unknown, message: string) {
  return texts.refine((given) => listOf(given).every((text) => parse(text) !== null), message);
}

const match = z
  .strictObject({
    kind: z
      .union([kind, z.array(kind).min(1)], 'must be check, node or service, or a list of them')
      .describe(
        'What has the problem: a `check`, a `node` (a failed or missing host), or a `service` (too few of its instances are healthy).',
      ),
    node: texts.describe(
      'Selects problems by the name of their node. `*` stands for any characters, and a pattern that begins with `!` excludes the nodes that it fits.',
    ),
    site: texts.describe(
      'Selects the problems of a site, and of its hosts, services, targets and cron jobs.',
    ),
    service: texts.describe('Selects problems by the name or id of their service.'),
    check: texts.describe(
      'Selects problems by the name or id of their check. `_agent_alive` selects failed and missing hosts.',
    ),
    tag: texts.describe('Selects problems by a tag of their service.'),
    severity: z
      .union([severity, z.array(severity).min(1)], 'must be critical or warning, or a list of both')
      .describe(
        'Selects problems by their severity. Failed nodes are `critical`, and so are checks whose last result is too old.',
      ),
    datacenter: texts.describe('Selects problems by the datacenter of their node.'),
    labels: z.record(z.string(), texts).describe('Selects problems by the `labels` of their check.'),
    meta: z.record(z.string(), texts).describe('Selects problems by the metadata of their service or node.'),
  })
  .partial();

const route = z.strictObject({
  receiver: texts.describe(
    'Name of the receiver that is notified of the matching problems, or a list of names. With `nobody`, the later routes and the default routes do not send these problems.',
  ),
  hours: textsFor(
    parseTimeRange,
    'must be two different times such as "09:00-17:00", or a list of such ranges',
  )
    .optional()
    .describe('Times of the day at which this route applies, such as 09:00-17:00. Default: all day.'),
  weekdays: textsFor(parseWeekdays, 'must be days such as mon-fri or [sat, sun]')
    .optional()
    .describe('Days on which this route applies, such as mon-fri. Default: every day.'),
  timezone: timezone
    .optional()
    .describe('Time zone in which `hours` and `weekdays` are interpreted. Default: that of the cluster.'),
  match: match
    .optional()
    .describe(
      'The problems to which this route applies. A problem must fit all keys in `match`. Default: all problems.',
    ),
  delay: duration(0, '0s')
    .optional()
    .describe('Notify only problems that last this long. Default: 3s, and 0s for nodes.'),
  group: z
    .union([z.string().min(1), z.array(z.string().min(1))], 'must be a text or a list of texts')
    .optional()
    .describe(
      'Combines problems into one notification if they have the same values in the listed fields. A field is `node`, `service`, `check`, `severity`, `datacenter`, or the name of a label. For example, `[service]` sends one notification for all failing instances of a service.',
    ),
  group_wait: duration(0, '0s')
    .optional()
    .describe('How long the first notification of a group waits for more problems. Default: 5s.'),
  group_interval: duration(1_000, '1s')
    .optional()
    .describe('Minimum time between notifications about changes in a group. Default: 1m.'),
  repeat: duration(60_000, '1m')
    .optional()
    .describe(
      'Repeat the notification at this interval until the problem ends or is acknowledged. Default: for a critical problem the `repeat` of the receiver, which is 24h for people, and otherwise never.',
    ),
  resolved: z.boolean().optional().describe('Also notify the end of the problem. Default: true.'),
  flapping: z
    .boolean()
    .optional()
    .describe(
      'Send one notification while a check is flapping (failing and recovering repeatedly), instead of one per change. Default: true.',
    ),
  escalate_after: duration(1_000, '1s')
    .optional()
    .describe(
      'If nobody has acknowledged the problem this long after its notification, the receivers in `escalate_to` are notified too.',
    ),
  escalate_to: texts
    .optional()
    .describe('Name of the receiver that is notified after `escalate_after`, or a list of names.'),
});

const template = z
  .string()
  .min(1)
  .superRefine((text, context) => {
    const message = findTemplateError(text);
    if (message !== null) context.addIssue({ code: 'custom', message });
  });

const share = z
  .string('must be a share such as 30%')
  .regex(/^([1-9]\d?|100)%$/, 'must be a share such as 30%');

const warningsAfterRule = `${durationRule}, or never`;

export const notifySchema = z
  .strictObject({
    page_url: httpUrl.describe(
      'Address of the web page, for links in notifications. The HTTP API also accepts the host name of this URL in the header `Host`, as if it were in `http_config.allowed_hosts`.',
    ),
    receivers: z.array(receiverConfig).describe('Destinations of notifications.'),
    routes: z
      .array(route)
      .describe(
        'The rules that say which receivers are notified of which problems. If several matching routes name the same receiver, the first of them applies. What no route takes goes by the default routes. These also notify the receivers with `default: true`, and those that a definition names in `receivers`. They send all critical problems, and the warnings of built-in checks that mean incomplete monitoring, such as `_agent_sync`. Other warnings are sent after `warnings_after`.',
      ),
    warnings_after: z
      .string(warningsAfterRule)
      .refine((text) => text === 'never' || (parseDuration(text).ok && ms(text) >= 0), warningsAfterRule)
      .describe(
        'The default routes send a warning that has lasted this long, and repeat it every week. A receiver of the type `pagerduty` gets it only if no other does. `never` turns that off. Default: 15m.',
      ),
    timezone: timezone.describe(
      'Time zone of the cluster: of the times in messages, and of every schedule that names none. Default: that of the first server.',
    ),
    templates: z
      .strictObject({
        title: template.describe('First line of a notification.'),
        text: template.describe('Text of a notification.'),
      })
      .partial()
      .describe('Your own templates for the title and the text of notifications.'),
    outage: z
      .strictObject({
        share: share.describe(
          'Share of the nodes that must fail for an outage. It applies to the nodes of a datacenter, and to the nodes that run services with the same tag. Default: 30%.',
        ),
        min: z
          .number()
          .int()
          .min(2)
          .describe('Minimum number of nodes that must fail for an outage. Default: 5.'),
        within: duration(1_000, '1s').describe(
          'Time within which the nodes must fail to count as one outage. Default: 1m.',
        ),
      })
      .partial()
      .describe(
        'When many nodes fail within a short time, rollcall notifies them together as one outage. These keys say how many nodes that takes.',
      ),
    heartbeat: z
      .strictObject({
        url: z
          .url({ protocol: /^https?$/, error: 'must be a URL such as https://hc-ping.com/ID' })
          .describe(
            'URL to which the leader sends a GET request at each interval, as long as the servers work.',
          ),
        interval: duration(1_000, '1s')
          .optional()
          .describe('Time between two heartbeat requests. Default: 1m.'),
      })
      .describe(
        'Regular requests from the leader to an outside service, which alerts you when the requests stop. That is how you learn that rollcall itself has failed.',
      ),
    on_quorum_loss: texts.describe(
      'Receivers that are notified when the servers have lost their quorum, and of warnings about the servers. Default: all except those with `default: false`, or all if none is left.',
    ),
  })
  .partial();
export type NotifySettings = z.infer<typeof notifySchema>;
export type Route = z.infer<typeof route>;

/** People copy the address from the browser: `https://a.example/ui/hosts` stands for `https://a.example`. */
export const pageUrlOf = (given = '') => given.trim().replace(/(?<!\/)\/ui([/?#].*)?$|\/+$/, '');

/** Converts already validated `notify` settings to a `NotifyConfig`, and fills in the defaults. */
export function notifyConfigOf(settings: NotifySettings): NotifyConfig {
  const { receivers = [], outage = {}, heartbeat, warnings_after: after } = settings;
  const isNobody = ({ receiver }: Route) =>
    `${receiver}` === nobody && receivers.every(({ name }) => name !== nobody);
  const written = settings.routes?.map((each) =>
    withReminders(routeOf(isNobody(each) ? { ...each, receiver: [] } : each), receivers),
  );
  const general = receivers.filter((each) => each.default !== false);
  const ofServers = (general.length > 0 ? general : receivers).map(({ name }) => name);
  const warningsAfterMs = after === undefined || after === 'never' ? after : ms(after);
  return {
    pageUrl: pageUrlOf(settings.page_url),
    receivers,
    routes: [...(written ?? []), ...defaultRoutesTo(receivers, written, warningsAfterMs)],
    ...(settings.routes === undefined && { hasDefaultRoutes: true }),
    ...(warningsAfterMs !== undefined && { warningsAfterMs }),
    templates: definedOnly(settings.templates ?? {}),
    ...(settings.timezone !== undefined && { timezone: settings.timezone }),
    outage: {
      share: Number.parseInt(outage.share ?? '30%', 10) / 100,
      min: outage.min ?? 5,
      withinMs: ms(outage.within ?? '1m'),
    },
    heartbeat:
      heartbeat === undefined ? null : { url: heartbeat.url, intervalMs: ms(heartbeat.interval ?? '1m') },
    onQuorumLoss: listOf(settings.on_quorum_loss ?? ofServers),
    ...(settings.on_quorum_loss !== undefined && { hasQuorumList: true }),
  };
}

/** Returns the routes that are written in `notify.routes`. */
export function writtenRoutes(routes: readonly RouteConfig[]): RouteConfig[] {
  return routes.filter(({ nameable }) => nameable === undefined);
}

/** Whether each problem of this severity matches one of the routes, whatever it is about. */
export function takesAll(routes: readonly RouteConfig[], severity: Severity): boolean {
  const kinds = severity === 'critical' ? ['node', 'check', 'service'] : ['check'];
  return kinds.every((each) =>
    routes.some(
      ({ match: { kind = [each], severity: severities = [severity], ...others } }) =>
        kind.includes(each) && severities.includes(severity) && Object.keys(others).length === 0,
    ),
  );
}

/** Returns the worst severity of which the written routes may leave a problem, or undefined. */
export function restOf({
  routes,
  warningsAfterMs,
}: Pick<NotifyConfig, 'routes' | 'warningsAfterMs'>): Severity | undefined {
  const severities: Severity[] = warningsAfterMs === 'never' ? ['critical'] : ['critical', 'warning'];
  return severities.find((severity) => !takesAll(writtenRoutes(routes), severity));
}

/** Returns the names of the receivers that get the default routes, for everything or for the rest. */
export function defaultReceivers(routes: readonly RouteConfig[]): readonly string[] {
  return routes.find(({ nameable }) => nameable)?.receivers ?? [];
}

/** Returns the names of the receivers that get the default routes only for what no written route takes. */
export function restReceivers(routes: readonly RouteConfig[]): readonly string[] {
  return routes.find(({ nameable }) => nameable)?.ofRest ?? [];
}

/** Returns the names of the receivers that these routes notify, including escalations. */
export function receiversIn(routes: readonly RouteConfig[]): string[] {
  return routes.flatMap((each) => [...each.receivers, ...(each.escalation?.receivers ?? [])]);
}

/**
 * Returns the milliseconds between the reminders of a critical problem to a receiver, whatever the problem is
 * about. That is the `repeat` of its first route that has one, or else its own. Infinity for none.
 */
export function reminderIntervalMs({ routes }: Pick<NotifyConfig, 'routes'>, receiver: string): number {
  const written = writtenRoutes(routes).find(
    ({ receivers, repeatMs, match }) =>
      receivers.includes(receiver) && repeatMs !== null && (match.severity?.includes('critical') ?? true),
  );
  const own = routes.find(({ nameable }) => nameable)?.reminders?.find(([name]) => name === receiver);
  return written?.repeatMs ?? own?.[1] ?? Infinity;
}

/** Returns the default routes, which docs/reference/notifications.md prints. */
function defaultRoutesTo(
  receivers: readonly ReceiverConfig[],
  written: readonly RouteConfig[] | undefined,
  warningsAfterMs?: number | 'never',
): RouteConfig[] {
  const all = receivers.map(({ name }) => name);
  // One of several receivers that a route names may be a customer's, so it gets no more unless it says so.
  const routed = receivers.length > 1 ? receiversIn(written ?? []) : [];
  const hasRest =
    restOf({ routes: written ?? [], ...(warningsAfterMs && { warningsAfterMs }) }) !== undefined;
  const defaults = receivers.filter((each) => each.default ?? (hasRest && !routed.includes(each.name)));
  const ofRest = defaults.flatMap((each) => (written && each.default === undefined ? each.name : []));
  const routes = [
    withReminders(routeOf(criticalRouteTo(all)), receivers),
    ...[...urgentWarningRoutesTo(all), claimedNamesRouteTo(all)].map(routeOf),
    ...lastingWarningRoutesTo(receivers, warningsAfterMs),
  ];
  return routes.map((each) => ({
    ...each,
    receivers: defaults.flatMap(({ name }) => (each.receivers.includes(name) ? name : [])),
    nameable: each.receivers,
    ...(ofRest.length > 0 && { ofRest }),
  }));
}

/** Adds the `repeat` of each receiver. Without one, people are reminded daily, and programs never. */
function withReminders(route: RouteConfig, receivers: readonly ReceiverConfig[]): RouteConfig {
  const names = receiversIn([route]);
  const reminders = receivers.flatMap((each) => {
    const repeat = each.repeat ?? (isForPeople(each) ? '24h' : 'never');
    return repeat === 'never' || !names.includes(each.name) ? [] : [[each.name, ms(repeat)] as const];
  });
  return reminders.length === 0 ? route : { ...route, reminders };
}

function lastingWarningRoutesTo(
  receivers: readonly ReceiverConfig[],
  warningsAfterMs: number | 'never' = 15 * 60_000,
): RouteConfig[] {
  if (warningsAfterMs === 'never') return [];
  // Hosts run the same check up to a minute apart. The message waits for them during the last minute of the
  // 15, so that one fault on many hosts is one message.
  const group_wait = warningsAfterMs >= 5 * 60_000 ? '1m' : '5s';
  const delay = formatDuration(Math.max(0, warningsAfterMs - ms(group_wait)));
  const routeTo = (isPager: boolean) => {
    const receiver = receivers.flatMap(({ name, type }) => ((type === 'pagerduty') === isPager ? name : []));
    const match = { severity: 'warning' } as const;
    return routeOf({ receiver, match, delay, group: 'check', group_wait, repeat: '168h' });
  };
  // A warning should wake nobody up, but that is better than one that nobody hears of.
  const toPagers = { ...routeTo(true), isLastResort: true as const };
  return [routeTo(false), ...(toPagers.receivers.length > 0 ? [toPagers] : [])];
}

/** Returns the default routes that send at once. They also decide which problems have `alert.*` events. */
export function alertRoutesTo(all: string[]): RouteConfig[] {
  return [criticalRouteTo(all), ...urgentWarningRoutesTo(all)].map(routeOf);
}

function criticalRouteTo(all: string[]): Route {
  return { receiver: all, match: { severity: 'critical' } };
}

function urgentWarningRoutesTo(all: string[]): Route[] {
  // These warnings mean that failures were lost, are not stored, or arrive late.
  const check = [builtInChecks.data.id, builtInChecks.sizeLimit.id, builtInChecks.rateLimit.id];
  return [
    ...originalWarningRoutesTo(all),
    { receiver: all, match: { check }, group: 'check' },
    // An upgrade or an enrollment can withhold a check, and then nobody reads the warning of `apply`.
    { receiver: all, match: { labels: withheldLabels }, group: 'check' },
  ];
}

/**
 * Returns the routes by which servers compare their configurations. A fixed part of the default routes
 * stands for all of them, so that equal files do not count as different during an upgrade.
 */
export function comparedRoutesOf(config: NotifyConfig): readonly RouteConfig[] {
  const all = config.receivers.map(({ name }) => name);
  if (config.hasDefaultRoutes)
    return [criticalRouteTo(all), ...originalWarningRoutesTo(all), claimedNamesRouteTo(all)].map(routeOf);
  const reminders = config.receivers.flatMap(({ name, repeat = 'never' }) =>
    repeat === 'never' ? [] : [[name, ms(repeat)] as const],
  );
  return writtenRoutes(config.routes).map(({ reminders: _, ...route }) =>
    reminders.length === 0 ? route : { ...route, reminders },
  );
}

/** Returns the default routes for warnings that `comparedRoutesOf` includes. Add new ones to the callers. */
function originalWarningRoutesTo(all: string[]): Route[] {
  return [
    // `_agent_sync` is only a warning, but while an agent cannot sync, the servers do not learn of its
    // critical checks. Group these warnings, because often many hosts are affected at once.
    { receiver: all, match: { check: builtInChecks.sync.id }, group: 'check' },
    // With access control, a name conflict is only a warning. It is notified anyway, because it means that a
    // host is not monitored.
    { receiver: all, match: { check: builtInChecks.nameConflict.id, labels: { source: '!gossip' } } },
    // `_agent_disagreement` means that half of the agents that check a target (a node without an agent) see a
    // failure, which may be real. Group these warnings, because one agent with a bad network causes them for
    // many targets.
    { receiver: all, match: { check: builtInChecks.disagreement.id }, group: 'check' },
    // The checks of a refused service are not monitored. One wrong join token affects many hosts.
    { receiver: all, match: { check: builtInChecks.serviceRefused.id }, group: 'check' },
  ];
}

/**
 * Returns the default route for name conflicts that only gossip reports. Any member can claim the names of
 * all healthy hosts, so these warnings are grouped. The event log cannot group alerts, and therefore lacks
 * this route.
 */
function claimedNamesRouteTo(all: string[]): Route {
  const match = { check: builtInChecks.nameConflict.id, labels: { source: 'gossip' } };
  return { receiver: all, match, group: 'check' };
}

function routeOf(given: Route): RouteConfig {
  const { match: { labels, meta, ...fields } = {}, escalate_after: after, escalate_to: to } = given;
  const { group } = given;
  return {
    receivers: listOf(given.receiver),
    hours: hoursOf(given),
    match: {
      ...(mapValues(fields) as Omit<RouteMatch, 'labels' | 'meta'>),
      ...(labels !== undefined && { labels: mapValues(labels) }),
      ...(meta !== undefined && { meta: mapValues(meta) }),
    },
    delayMs: given.delay === undefined ? null : ms(given.delay),
    group: group === undefined ? null : listOf(group),
    groupWaitMs: group === undefined ? 0 : ms(given.group_wait ?? '5s'),
    groupIntervalMs: group === undefined ? 0 : ms(given.group_interval ?? '1m'),
    repeatMs: given.repeat === undefined ? null : ms(given.repeat),
    resolved: given.resolved ?? true,
    flapping: given.flapping ?? true,
    escalation:
      after === undefined || to === undefined ? null : { afterMs: ms(after), receivers: listOf(to) },
  };
}

function hoursOf({ hours, weekdays, timezone = 'UTC' }: Route): RouteHours | null {
  if (hours === undefined && weekdays === undefined) return null;
  return {
    ranges: listOf(hours ?? '00:00-24:00').map((text) => parseTimeRange(text)!),
    weekdays: listOf(weekdays ?? 'sun-sat').flatMap((text) => parseWeekdays(text)!),
    timezone,
  };
}

function listOf<T extends string>(value: T | readonly T[]): readonly T[] {
  return typeof value === 'string' ? [value] : value;
}

function mapValues(values: Readonly<Record<string, string | readonly string[] | undefined>>) {
  const pairs = Object.entries(values).flatMap(([key, value]) =>
    value === undefined ? [] : [[key, listOf(value)] as const],
  );
  return Object.fromEntries(pairs);
}

function definedOnly(values: NonNullable<NotifySettings['templates']>): NotifyConfig['templates'] {
  const { title, text } = values;
  return { ...(title !== undefined && { title }), ...(text !== undefined && { text }) };
}

function ms(text: string): number {
  const parsed = parseDuration(text);
  return parsed.ok ? parsed.ms : 0;
}
