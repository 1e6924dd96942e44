/** The schema of the `notify` block in the configuration of servers. That of a receiver is in `receivers.ts`. */
import * as z from 'zod';
import { durationRule, parseDuration } from '../../time/duration.ts';
import { zoneError } from '../../time/zone-names.ts';
import { isTimezone, parseTimeRange, parseWeekdays } from './hours.ts';
import { findTemplateError } from './placeholders.ts';
import { receiverConfig } from './receivers.ts';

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
/** An abbreviation that Node.js knows is valid in stored data. `abbreviationsIn` refuses it in new input. */
export const timezone = z.string().refine(isTimezone, { error: ({ input }) => zoneError(`${input}`)! });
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
        'The rules that say which receivers are notified of which problems. If several matching routes name the same receiver, the first of them applies. The built-in default routes send the problems that none of your routes selects. They also notify the receivers with `default: true`, and those that a definition names in `receivers`. Within seconds, they send critical problems, and warnings that something is not being monitored, such as `_agent_sync`. They send other warnings after `warnings_after`.',
      ),
    warnings_after: z
      .string(warningsAfterRule)
      .refine((text) => text === 'never' || (parseDuration(text).ok && ms(text) >= 0), warningsAfterRule)
      .describe(
        'The default routes send a warning that has lasted this long, and repeat it every week. A receiver of the type `pagerduty` gets such a warning only if no other receiver does. With `never`, these warnings are not sent. Default: 15m.',
      ),
    timezone: timezone.describe(
      'Time zone of the cluster. Messages and reports use it. So does every route, silence, status page and applied schedule that has no time zone of its own. Default: that of the first server.',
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
      'Receivers that are notified when the servers have lost their quorum, and of warnings about the servers. By default, these are all receivers, with two exceptions: those that have `default: false`, and those that you added only for a definition or for a route that selects some of the failures. If that leaves no receiver, all are notified.',
    ),
  })
  .partial();
export type NotifySettings = z.infer<typeof notifySchema>;
export type Route = z.infer<typeof route>;

export function listOf<T extends string>(value: T | readonly T[]): readonly T[] {
  return typeof value === 'string' ? [value] : value;
}

/** Returns the milliseconds of a duration that the schema has accepted. */
export function ms(text: string): number {
  const parsed = parseDuration(text);
  return parsed.ok ? parsed.ms : 0;
}
