/**
 * The page behind the acknowledgement link of a notification. It loads no other file, so that it also works
 * behind a proxy that forwards only this path.
 */

import { hash } from 'node:crypto';
import escapeHtml from 'escape-html';
import { isExpected } from '../../../../proto/errors.ts';
import type { LinkedProblems } from '../../../../proto/schema/rpc/acknowledgements.ts';
import { commentLengthMax } from '../../../../proto/text/comment.ts';
import { type ApiResponse, text } from '../response.ts';

/** `storedComment` is the comment that the person has just sent. A link never shows the comments of others. */
export function problemPage(linked: LinkedProblems, storedComment: string): ApiResponse {
  const { problems, total, acknowledgedBy, lastTitle } = linked;
  const [first] = problems;
  if (first === undefined) {
    const last = lastTitle && `<p>The last message was: <b>${escapeHtml(lastTitle)}</b></p>`;
    const reason =
      '<p>The problem has ended, or a newer message has replaced this one. A link also stops working when its receiver is removed.</p>';
    return page(200, 'Nothing to acknowledge', reason + last + overviewLink());
  }
  const action = acknowledgedBy.length === 0 ? invitation(linked) : confirmation(linked, storedComment);
  if (total === 1) return page(200, first.title, `${action}<p>${link(first.path, 'Open the problem')}</p>`);
  const items = problems.map(({ path, title }) => `<li>${link(path, title)}</li>`);
  if (total > problems.length) items.push(`<li>${link('/ui', `${total - problems.length} more`)}</li>`);
  return page(200, `${total} problems`, `<ul>${items.join('')}</ul>${action}`);
}

/** Shows an expected error as a page with the same status, and throws any other error again. */
export function errorPage(error: unknown): ApiResponse {
  if (!isExpected(error)) throw error;
  return page(error.status, 'That did not work', `<p>${escapeHtml(error.message)}</p>${overviewLink()}`);
}

function invitation({ total, limitedTo }: LinkedProblems): string {
  const effect =
    limitedTo === undefined ? 'Reminders and escalation then stop.' : `This stops ${limitText(limitedTo)}`;
  return `<p>Let the others know that you are working on this. ${effect}</p>
${form(total === 1 ? 'Acknowledge' : `Acknowledge all ${total}`)}`;
}

function confirmation({ acknowledgedBy, limitedTo, takesMore }: LinkedProblems, comment: string): string {
  const effect =
    limitedTo === undefined
      ? 'Reminders and escalation have stopped. To undo this, open the problem and press <b>Release</b>.'
      : `This link stops ${limitText(limitedTo)}`;
  return `<p class="acknowledged">Acknowledged by ${escapeHtml(acknowledgedBy.join(', '))}</p>
${comment && `<p>Your comment was stored: ${escapeHtml(comment)}</p>`}
<p>${effect}</p>
${takesMore ? `<details><summary>Add your name or a comment</summary>${form('Acknowledge too')}</details>` : ''}`;
}

function limitText(receiver: string): string {
  return `only the reminders and the escalation of the routes that name <b>${escapeHtml(receiver)}</b>. Receivers of other routes are still notified.`;
}

/** Unlike `maxlength`, `pattern` counts an emoji once, and does not cut a text that is pasted. */
function form(label: string): string {
  return `<form method="post">
<label>Your name <input name="by" maxlength="100" required autocomplete="name"></label>
<label>Comment (optional) <input name="comment" pattern=".{0,${commentLengthMax}}" title="At most ${commentLengthMax} characters" autocomplete="off"></label>
<button>${label}</button>
</form>
<script>${script}</script>`;
}

/** The address is relative, because a proxy may serve rollcall below any path. */
function link(path: string, label: string): string {
  return `<a href="../..${escapeHtml(path)}">${escapeHtml(label)}</a>`;
}

function overviewLink(): string {
  return `<p>${link('/ui', 'See the open problems')}</p>`;
}

/** Fills in the name that the web page has stored at the login, or that was entered last. */
const script = `const [form] = document.forms;
form.by.value = localStorage.getItem('rollcall-user') ?? '';
form.onsubmit = () => localStorage.setItem('rollcall-user', form.by.value);`;

const style = `:root { color-scheme: light dark; --ground: #f7f7f5; --panel: #fff; --link: #1f55a8 }
@media (prefers-color-scheme: dark) { :root { --ground: #141513; --panel: #1e1f1c; --link: #9cc2ff } }
body { max-width: 30rem; margin: auto; padding: 1rem; background: var(--ground); font: 16px/1.5 system-ui, sans-serif }
main { margin-top: 1rem; padding: .3rem 1.2rem; background: var(--panel); border: 1px solid #8884;
  border-radius: .4rem; overflow-wrap: anywhere }
main:has(form) { border-left: 5px solid #d5352c }
main:has(.acknowledged) { border-left: 5px solid var(--link) }
h1 { font-size: 1.45rem; line-height: 1.25 }
ul { padding-left: 1.2rem }
li { margin: .5rem 0 }
a, summary, .acknowledged { color: var(--link) }
summary { padding: .6rem 0; cursor: pointer }
header, button, .acknowledged { font-weight: 700 }
input, button { box-sizing: border-box; width: 100%; margin: .2rem 0 .8rem; padding: .8rem; font-size: 1rem;
  border: 1px solid #888; border-radius: .4rem }
button { border: 0; color: var(--panel); background: var(--link); cursor: pointer }`;

const headers = {
  // The web app of the push service ntfy posts from its own origin. It may read the response, because the
  // response depends only on the signed link.
  'Access-Control-Allow-Origin': '*',
  'Content-Type': 'text/html; charset=utf-8',
  'Cache-Control': 'no-store',
  'Content-Security-Policy': `default-src 'none'; script-src 'sha256-${hash('sha256', script, 'base64')}'; style-src 'unsafe-inline'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'`,
  'X-Content-Type-Options': 'nosniff',
  // The page's URL contains the signature, which must not leak in a `Referer` header.
  'Referrer-Policy': 'no-referrer',
};

function page(status: number, title: string, content: string): ApiResponse {
  const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="robots" content="noindex">
<title>${escapeHtml(title)}</title>
<style>${style}</style>
<header>rollcall</header>
<main>
<h1>${escapeHtml(title)}</h1>
${content}
</main>
</html>
`;
  return text(status, html, headers);
}
