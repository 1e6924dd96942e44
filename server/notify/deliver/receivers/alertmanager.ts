/**
 * Sends notifications to Alertmanager's API v2. Alertmanager keeps alerts only in memory, and the instances
 * of an Alertmanager cluster do not share them. So rollcall posts every alert to every instance, and posts it
 * again every minute, even for a while after the alert is resolved.
 */

import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import { NetworkError } from '../../../../proto/runtime/check-host.ts';
import type { ReceiverOf } from '../../../../proto/schema/notify/receivers.ts';
import type { DeliveryResult, Notification } from '../../notification.ts';
import { alertsOf, type KnownAlert, type PostableAlert, withKnown } from './alertmanager-alert.ts';
import { type HttpOptions, post, request } from './common/http-post.ts';
import type { MakeReceiver } from './host.ts';

const refreshMs = 60_000;
/**
 * How long rollcall keeps posting a resolved alert; Prometheus uses the same time. Alertmanager forwards the
 * resolution only after its `group_interval`. If it restarts before then, the resolution would be lost
 * without these repeats.
 */
const refreshResolvedMs = 900_000;

interface Options extends HttpOptions {
  readonly config: ReceiverOf<'alertmanager'>;
}

export const alertmanager: MakeReceiver<'alertmanager'> = (config, ports) => ({
  refreshMs,
  refreshResolvedMs,
  async send(notification, signal) {
    const options = { config, ports, signal };
    const results = await Promise.all(config.urls.map((url) => sendToPeer(notification, url, options)));
    return combined(results, config.urls);
  },
});

/**
 * Merges the delivery results of all Alertmanager instances. Delivery to one instance counts as success,
 * because the alert is posted to all instances again every minute anyway.
 */
function combined(results: readonly DeliveryResult[], urls: readonly string[]): DeliveryResult {
  const failures = results.flatMap((result, index) =>
    result.kind === 'delivered' ? [] : [`${new URL(urls[index]!).host}: ${result.reason}`],
  );
  const delivered = results.find(({ kind }) => kind === 'delivered');
  if (delivered !== undefined) {
    if (failures.length === 0) return delivered;
    const warning = `not to every peer: ${failures.join('; ')}`;
    return { kind: 'delivered', detail: warning, warning };
  }
  const isFinal = results.every(({ kind }) => kind === 'rejected');
  return { kind: isFinal ? 'rejected' : 'retry', reason: failures.join('; ') };
}

async function sendToPeer(
  notification: Notification,
  base: string,
  options: Options,
): Promise<DeliveryResult> {
  const nowWallMs = options.ports.clock.wallMs();
  const url = `${base.replace(/\/+$/, '')}/api/v2/alerts`;
  const alertsIn = (content: Notification) => alertsOf(content, options.config.labels ?? {}, nowWallMs);
  const known = new Map<string, readonly KnownAlert[]>();
  if (notification.number > 1) {
    for (const alert of alertsIn(notification)) {
      known.set(JSON.stringify(alert.labels), await findKnown(alert, url, options));
    }
  }
  return post(notification, options, (content) => ({
    url,
    body: alertsIn(content).flatMap((alert) =>
      withKnown(alert, known.get(JSON.stringify(alert.labels)) ?? [], nowWallMs),
    ),
  }));
}

/**
 * Asks Alertmanager for its alerts about the same problem, with any severity. Errors are ignored here,
 * because the POST that follows will run into the same error and report it.
 */
async function findKnown(
  alert: PostableAlert,
  url: string,
  options: Options,
): Promise<readonly KnownAlert[]> {
  const { severity: _, ...labels } = alert.labels;
  const query = new URLSearchParams();
  for (const label of Object.entries(labels)) query.append('filter', matcher(label));
  try {
    const { body } = await request('GET', { url: `${url}?${query}`, body: '' }, options);
    const found = tryParseJson(body);
    if (!Array.isArray(found)) return [];
    const count = Object.keys(alert.labels).length;
    return (found as readonly KnownAlert[]).filter((other) => Object.keys(other.labels).length === count);
  } catch (error) {
    if (error instanceof NetworkError) return [];
    throw error;
  }
}

function matcher([name, value]: readonly [string, string]): string {
  return `${name}="${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}
