/**
 * Recognizes requests that follow a link: those of browsers, of the previews in chats, and of scanners of mail.
 * They reach the URL of a cron job whenever somebody pastes it, and say nothing about the job.
 */
import type { ApiRequest } from '../request.ts';

/** Scanners pose as browsers, and most previews also begin with `Mozilla/`. */
const visitors =
  /^mozilla\/|bot\b|preview|crawl|spider|scanner|externalhit|slack|whatsapp|viber|synapse|rocket\.chat|mastodon|iframely|embedly|ms-?office|microsoft (office|outlook)/i;
/** These run scripts, although they also begin with `Mozilla/`. */
const scripts = /powershell|winhttp|apps-script/i;

export function followsLink(request: ApiRequest): boolean {
  const userAgent = request.header('user-agent');
  // A browser sends `empty` for the `fetch` of a script.
  return visitors.test(userAgent) && !scripts.test(userAgent) && request.header('sec-fetch-dest') !== 'empty';
}
