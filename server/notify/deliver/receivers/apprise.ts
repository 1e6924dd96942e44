/**
 * Sends through the program `apprise`. Its output is never used, because it quotes URLs with their tokens in
 * forms that cannot all be recognized.
 */

import { missingAppriseText } from '../../../../proto/wording/missing-apprise.ts';
import type { DeliveryResult } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { linksOf } from './common/links.ts';
import { oneLine, truncatedBytes } from './common/one-line.ts';
import { timeoutMsOf } from './common/settings.ts';
import { environment, failure, killAfterMs } from './exec.ts';
import type { MakeReceiver } from './host.ts';

const titleCharsMax = 250;
/** Apprise cuts nothing, and a service such as ntfy refuses a longer message. */
const messageBytesMax = 4_000;
const notificationTypes = {
  critical: 'failure',
  warning: 'warning',
  info: 'info',
  acknowledged: 'info',
  resolved: 'success',
} as const;
const proxyVariables = ['http_proxy', 'https_proxy', 'no_proxy'].flatMap((name) => [
  name,
  name.toUpperCase(),
]);

export const apprise: MakeReceiver<'apprise'> = (config, ports) => ({
  async send(notification, signal): Promise<DeliveryResult> {
    const { title, text, kind, severity } = notification;
    const timeoutMs = timeoutMsOf(config);
    const links = linksOf(notification)
      .map(({ label, url }) => `\n${label}: ${url}`)
      .join('');
    // Apprise sends no message with an empty body.
    const body = truncatedBytes(
      text.trim() || title,
      Math.max(titleCharsMax, messageBytesMax - Buffer.byteLength(links)),
    );
    const run = (...options: string[]) =>
      ports.spawner.run({
        argv: ['apprise', ...options],
        // Every user of the host can read the arguments of a process, but not its environment.
        env: { ...environment(ports.environment, proxyVariables), APPRISE_URLS: config.url, PYTHONUTF8: '1' },
        input: body + links,
        timeoutMs,
        killAfterMs,
        outputBytesMax: 1,
        signal,
      });
    const phase = phaseOf(kind);
    const result = await run(
      `--notification-type=${notificationTypes[phase === 'firing' ? severity : phase]}`,
      `--title=${oneLine(title, titleCharsMax)}`,
    );
    if (result.exitCode === 0 && !result.timedOut) return { kind: 'delivered', detail: 'exit code 0' };
    // If the spawner uses a shell, a missing program has the exit code 127.
    if (result.startError === 'ENOENT' || result.exitCode === 127)
      return { kind: 'retry', reason: missingAppriseText(ports.environment) };
    // A wrong URL and a failed request have the same exit code. Only a test is worth a second process.
    const isWrongUrl = kind === 'test' && result.exitCode === 1 && (await run('--dry-run')).exitCode === 1;
    const reason = isWrongUrl
      ? 'apprise does not understand the URL: `apprise --details` lists the forms that this version knows'
      : `apprise ${failure(result, timeoutMs)}. To see why, set APPRISE_URLS to the URL and run \`apprise -vv -b test\` on the server`;
    return { kind: 'retry', reason };
  },
});
