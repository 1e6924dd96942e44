/**
 * Tells the author of a configuration what to write instead of an unknown key. The key may be misspelled, or
 * it may come from another program, such as `check_command` of Nagios or `schedule` of Healthchecks.
 */
import { suggest } from './suggest.ts';

/** The start of every message about an unknown key. */
export const unknownKeyText = 'is not a known key';

/** Maximum number of valid keys that a message lists. A check, for example, has too many for one line. */
const listedMax = 12;

const inRoutes = 'notifications are set in notify.routes on the servers';
const otherReceiverKeys =
  'contacts contact_groups channels alerts notify notifications notification_id_list receiver';

/**
 * Keys of Nagios, Uptime Kuma, Healthchecks, Gatus and Prometheus, and words that people guess. Each row has
 * the foreign keys, a key of rollcall, and optional advice. A row applies only in a block that has the key of
 * rollcall, and the first such row wins. So `timeout` becomes `every` only in a cron job. Without advice, the
 * key of rollcall replaces the foreign key. With advice, it only identifies the block: `icmp`, for example,
 * stands for a check.
 */
const replacements: ReadonlyArray<readonly [foreign: string, own: string, advice?: string]> = [
  // Cron jobs
  ['schedule crontab', 'cron'],
  ['tz', 'timezone'],
  ['timeout period interval heartbeat_interval', 'every'],
  ['ttl', 'every', 'write either every: 1d or cron, and grace: 1h for the time by which a run may be late'],
  ['grace_time grace_period', 'grace'],
  ['methods', 'post_only', 'write post_only: true to accept only POST'],
  [
    'command cmd args script',
    'grace',
    'rollcall does not run the job: let the job report to the URL that `rollcall cron-jobs` shows',
  ],
  // Checks
  ['url uri https', 'http'],
  ['ping', 'icmp'],
  ['ssl cert certificate', 'icmp', 'write tls: HOST:PORT'],
  [
    'hosts hostgroup hostgroups hostgroup_name host_name nodes node selector',
    'select',
    'write select: {node: [web-*]} or select: {meta: {role: web}}',
  ],
  [
    'type host hostname port address target',
    'icmp',
    'one key names the type and what to check, such as http: URL, tcp: HOST:PORT or icmp: HOST',
  ],
  ['check_command command command_line cmd script exec', 'args', 'write args: [PROGRAM, ARGUMENT, …]'],
  [
    'check_interval normal_check_interval scrape_interval heartbeat_interval every period frequency',
    'interval',
  ],
  ['retry_check_interval', 'retry_interval'],
  ['max_check_attempts max_retries retries attempts failure_threshold', 'failures_before_critical'],
  ['success_threshold', 'success_before_passing'],
  [
    'check_freshness freshness_threshold passive_checks_enabled push',
    'ttl',
    'for results that are sent to rollcall, write ttl: 1h, or define a cron job',
  ],
  ['keyword', 'assert', 'write assert: {body: TEXT}'],
  ['body_not', 'assert', 'write assert: {body_not: TEXT}'],
  [
    'accepted_statuscodes status_code status_codes expected_status',
    'assert',
    'write assert: {status: [200, 401]}',
  ],
  [
    'conditions json_path expected_value',
    'assert',
    'for http, write assert: with status, body, json or latency. For tcp and udp, write expect',
  ],
  ['body_regex fail_if_body_not_matches_regexp', 'assert', 'write assert: {body_regex: EXPRESSION}'],
  ['body_not_regex fail_if_body_matches_regexp', 'assert', 'write assert: {body_not_regex: EXPRESSION}'],
  ['query_response', 'expect', 'write send: TEXT and expect: EXPRESSION'],
  ['banner', 'expect'],
  ['preferred_ip_protocol ip_protocol ip_family', 'ip_version', 'write ip_version: 4 or ip_version: 6'],
  ['ignore_tls insecure insecure_skip_verify', 'tls_skip_verify'],
  ['max_redirects', 'disable_redirects', 'write disable_redirects: true to follow none'],
  ['warn w warning_threshold', 'warning'],
  ['crit c critical_threshold threshold', 'critical'],
  ['systemd unit', 'os_service'],
  ['k8s kube', 'kubernetes'],
  ['docker docker_container', 'container'],
  ['cpu', 'load'],
  ['mount mountpoint filesystem', 'disk'],
  ['ram mem', 'memory'],
  // Checks, services, targets and cron jobs
  ['host hostname ip', 'address'],
  ['host_name service_description display_name slug title id', 'name'],
  ['desc description comment alias', 'notes'],
  ['parent parents depends dependencies', 'depends_on', 'write depends_on: [{node: NAME}]'],
  ['group groups hostgroups servicegroups', 'labels', 'write labels: {group: NAME}'],
  ['tags', 'labels', 'write labels: {team: shop}'],
  [otherReceiverKeys, 'receivers', 'write receivers: [NAME]'],
  [
    `${otherReceiverKeys} receivers`,
    'depends_on',
    `only a target, cron job or fleet check has receivers. For other checks, ${inRoutes}, which can match labels`,
  ],
  ['notification_interval resend_interval', 'depends_on', `${inRoutes}: use repeat there`],
  ['notification_period check_period', 'depends_on', `${inRoutes}: use hours and weekdays there`],
  [
    'url http tcp ping icmp tls dns args interval check check_command',
    'checks',
    'write a list such as checks: [{id: home, http: URL, interval: 1m}]',
  ],
  // Notifications
  ['contacts channels integrations', 'receivers'],
  ['route rules', 'routes'],
  ['to contact contacts channel', 'receiver'],
  ['matchers filter when', 'match'],
  ['group_by', 'group'],
  ['repeat_interval notification_interval resend_interval', 'repeat'],
  ['for first_notification_delay', 'delay'],
  ['send_resolved', 'resolved'],
  ['notification_period time_intervals', 'hours', 'write hours: "09:00-17:00" and weekdays: mon-fri'],
  ['webhook webhook_url api_url', 'url'],
  ['integration_key service_key', 'routing_key'],
  ['smarthost smtp smtp_host host port', 'from', 'write server: HOST:PORT'],
  // The top of a file
  [
    'notifications alerting alerts contacts receivers routes',
    'notify',
    'write notify: {receivers: […], routes: […]} on the servers',
  ],
  ['hostname host_name name', 'node_name'],
  ['checks', 'fleet_checks'],
  ['monitors hosts endpoints', 'targets'],
  ['jobs crons cron heartbeats', 'cron_jobs'],
  [
    'monitors hosts jobs crons heartbeats',
    'node_name',
    'define targets and cron_jobs in a file for `rollcall apply`',
  ],
];

export interface KeyAdvice {
  /** The message without the key, such as `is not a known key: write tls: HOST:PORT`. */
  readonly message: string;
  /** The key to write instead, if renaming is enough. */
  readonly suggestion?: string;
  /**
   * The key that was meant, also if its value has another form. Callers need not report that key as missing.
   */
  readonly meant?: string;
}

/** Explains the unknown `key` of a block whose valid keys are `known`. The advice has its `value`. */
export function explainUnknownKey(key: string, known: readonly string[], value?: unknown): KeyAdvice {
  const plain = (text: string) => text.toLowerCase().replaceAll(/[_-]/g, '');
  const [, own, advice] =
    replacements.find(
      ([foreign, each]) => known.includes(each) && plain(foreign).split(' ').includes(plain(key)),
    ) ?? [];
  const name = typeof value === 'string' && /^[\p{L}\d ._-]{1,64}$/u.test(value) ? value : 'NAME';
  if (own !== undefined && advice !== undefined)
    return { message: `${unknownKeyText}: ${advice.replace('NAME', name)}`, meant: own };
  const suggestion = own ?? suggest(key, known);
  if (suggestion !== undefined) return { message: unknownKeyText, suggestion, meant: suggestion };
  const keys =
    known.length > 0 && known.length <= listedMax
      ? `the keys here are ${known.join(', ')}`
      : 'docs/reference/configuration.md lists the keys';
  return { message: `${unknownKeyText}: ${keys}` };
}
