/** Words the failures that reach nobody, for the warnings about the servers. */

import type { Catalog } from '../../state/catalog/catalog.ts';
import { namedAlertsMax } from '../alert-list.ts';
import type { Alert } from '../notification.ts';
import { plainTitle } from './render.ts';

/** Returns lines such as `Waiting: wiki is down: 502 Bad Gateway`, each with its line break. */
export function missedText(catalog: Catalog, label: string, alerts: readonly Alert[]): string {
  const lines = alerts
    .slice(0, namedAlertsMax)
    .map(
      (alert) =>
        `${label}: ${plainTitle(catalog, { kind: 'firing', severity: 'critical', alerts: [alert], total: 1 })}`,
    );
  if (alerts.length > lines.length) lines.push(`… and ${alerts.length - lines.length} more`);
  return lines.map((line) => `${line}\n`).join('');
}
