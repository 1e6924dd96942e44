/** Builds the plain text and the HTML body of a notification mail. */

import escapeHtml from 'escape-html';
import type { Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { linksOf } from './common/links.ts';

const colors = { critical: '#b00000', warning: '#a06000', info: '#205080' } as const;
const resolvedColor = '#207030';

export function mailBody(notification: Notification): { text: string; html: string } {
  const { title, text, severity, kind } = notification;
  const links = linksOf(notification);
  const color = phaseOf(kind) === 'resolved' ? resolvedColor : colors[severity];
  return {
    text: [text, '', ...links.map((link) => `${link.label}: ${link.url}`), ''].join('\n'),
    html: [
      `<p style="color:${color};font-weight:bold">${escapeHtml(title)}</p>`,
      `<pre style="white-space:pre-wrap">${escapeHtml(text)}</pre>`,
      ...links.map((link) => `<p><a href="${escapeHtml(link.url)}">${link.label}</a></p>`),
    ].join('\n'),
  };
}
