/** Title and text of notifications. `notify.templates` in the configuration replaces the defaults. */

import { ownValue } from '../../../proto/encoding/type-guards.ts';
import { fillPlaceholders } from '../../../proto/parse/placeholders.ts';
import { labelPrefix, type NotificationPlaceholder } from '../../../proto/schema/notify/placeholders.ts';
import { outputLines } from './alert-output.ts';
import { withLocalTimes } from './local-time.ts';
import { alertLines, type Content, durationOf, summaryOf, timeOf } from './message-text.ts';

export type { Content } from './message-text.ts';

/** The configured templates, which `findTemplateError` has already validated. */
export interface Templates {
  readonly title?: string;
  readonly text?: string;
}

/** Renders the title as one line. `atWallMs` is the time of the notification, in Unix milliseconds. */
export function renderTitle(content: Content, templates: Templates, atWallMs: number): string {
  return render((content.kind !== 'restored' && templates.title) || `\${summary}`, content, atWallMs).replace(
    /\s+/g,
    ' ',
  );
}

export function renderText(content: Content, templates: Templates, atWallMs: number): string {
  // A template that was written for failures may leave out what this message is for.
  if (templates.text !== undefined && content.kind !== 'restored')
    return render(templates.text, content, atWallMs);
  const value = (name: NotificationPlaceholder) => render(`\${${name}}`, content, atWallMs);
  // A locked phone shows only the first lines, so the cause comes first, unless the title has it.
  const [cause, ...details] = value('output').split('\n');
  const title = renderTitle(content, templates, atWallMs);
  const [time, context, list] = [timeOf(content, atWallMs, title), value('context'), value('members')];
  const isContextFirst = cause === '' && content.kind !== 'partly_resolved';
  const isInTitle = title.includes(`: ${cause}`);
  const parts = isContextFirst
    ? [context, list, time]
    : [isInTitle ? '' : cause, list, time, context, details.join('\n')];
  return parts.filter((part) => part !== '').join('\n');
}

/** Matches terminal color codes, and all control characters except line breaks and tabs. */
const controls = /(?![\t\n])\p{Cc}(?:\[[\d;]*[A-Za-z])?/gu;

function render(template: string, content: Content, atWallMs: number): string {
  const text = fillPlaceholders(template, (name) => {
    if (!name.startsWith(labelPrefix)) return values[name as NotificationPlaceholder](content, atWallMs);
    const label = name.slice(labelPrefix.length);
    return common(content, ({ labels }) => ownValue(labels, label) ?? '');
  });
  return text.replace(controls, '').trim();
}

const values: Readonly<Record<NotificationPlaceholder, (content: Content, atWallMs: number) => string>> = {
  summary: summaryOf,
  time: timeOf,
  duration: ({ alerts }, atWallMs) => durationOf(alerts, atWallMs),
  context: ({ context = '', timezone }, atWallMs) => withLocalTimes(context, { atWallMs, timezone }),
  output: ({ alerts: [alert], total, kind, timezone }, atWallMs) =>
    alert && total === 1 && kind !== 'quorum_back' && kind !== 'restored'
      ? outputLines(alert, { atWallMs, timezone }).join('\n')
      : '',
  members: (content, atWallMs) =>
    (content.total > 1 && content.kind !== 'quorum_back') || content.kind === 'restored'
      ? alertLines(content, atWallMs)
      : '',
  total: ({ total }) => `${total}`,
  kind: ({ kind }) => kind,
  severity: ({ severity }) => severity,
  status: (content) => common(content, ({ status }) => status),
  node: (content) => common(content, ({ node }) => node),
  service: (content) => common(content, ({ service, serviceName }) => serviceName || service),
  check: (content) => common(content, ({ check }) => check),
  name: (content) => common(content, ({ name }) => name),
  datacenter: (content) => common(content, ({ labels }) => labels.datacenter ?? ''),
  incident: ({ incident }) => incident,
  url: ({ url }) => url,
  ack_url: ({ ackUrl }) => ackUrl,
};

/** Returns the value of a field if it is the same in all alerts, and otherwise ''. */
function common({ alerts }: Content, read: (alert: Content['alerts'][number]) => string): string {
  const [value = '', ...others] = new Set(alerts.map(read));
  return others.length === 0 ? value : '';
}
