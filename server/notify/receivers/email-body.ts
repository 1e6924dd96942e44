/** Text and HTML of a mail. */
import type { Notification } from '../notification.ts';
import { phaseOf } from './common/phase.ts';

const colors = { critical: '#b00000', warning: '#a06000', info: '#205080' } as const;
const resolvedColor = '#207030';

export function mailBody({ title, text, url, ackUrl, severity, kind }: Notification): {
  text: string;
  html: string;
} {
  const links = [
    { label: 'Open', url },
    { label: 'Acknowledge', url: ackUrl },
  ].filter((link) => link.url !== '');
  const color = phaseOf(kind) === 'resolved' ? resolvedColor : colors[severity];
  return {
    text: [text, '', ...links.map((link) => `${link.label}: ${link.url}`), ''].join('\n'),
    html: [
      `<p style="color:${color};font-weight:bold">${escaped(title)}</p>`,
      `<pre style="white-space:pre-wrap">${escaped(text)}</pre>`,
      ...links.map((link) => `<p><a href="${escaped(link.url)}">${link.label}</a></p>`),
    ].join('\n'),
  };
}

function escaped(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
