/**
 * Alertmanager's API v2. It keeps alerts in memory only, and its peers do not share them. So every peer gets everything, and alerts are
 * posted again every minute, also for some time after their end.
 */
import { NetworkError } from '../../../proto/check-host.ts';
import type { ReceiverOf } from '../../../proto/schema/notify/receivers.ts';
import { tryParseJson } from '../../../proto/text/try-parse-json.ts';
import type { DeliveryResult, Notification } from '../notification.ts';
import { alertsOf, type KnownAlert, type PostableAlert, withKnown } from './alertmanager-alert.ts';
import { type HttpOptions, post, request } from './common/http-post.ts';
import type { MakeReceiver } from './host.ts';

const refreshMs = 60_000;
/** As long as in Prometheus. An Alertmanager that restarts before `group_interval` has passed forgets an end that it has not sent on. */
const refreshResolvedMs = 900_000;

interface Options extends HttpOptions {
  readonly config: ReceiverOf<'alertmanager'>;
}

export const alertmanager: MakeReceiver<'alertmanager'> = (config, ports) => ({
  refreshMs,
  refreshResolvedMs,
  ungrouped: true,
  async send(notification, signal) {
    const options = { config, ports, signal };
    const results = await Promise.all(config.urls.map((url) => sendToPeer(notification, url, options)));
    return combined(results, config.urls);
  },
});

/** One peer is enough: the next refresh reaches the others. */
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
 * Alerts that Alertmanager has about the same problem, with any severity. An error is not reported: the request that follows has the
 * same.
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
