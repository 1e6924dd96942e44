/** Words the outages that a broken receiver has missed, for the warning that the other receivers get. */

import { joinNames } from '../../../proto/wording/join-names.ts';
import type { Catalog } from '../../state/catalog/catalog.ts';
import { namedAlertsMax } from '../alert-list.ts';
import type { Alert } from '../notification.ts';
import { alertNameOf } from './message-text.ts';
import { nodeFactsOf } from './node-facts.ts';
import { plainTitle } from './render.ts';

/** Returns lines such as `Waiting: wiki is down: 502 Bad Gateway`, each with its line break. */
export function missedText(catalog: Catalog, waiting: readonly Alert[], ended: readonly Alert[]): string {
  const lines = waiting
    .slice(0, namedAlertsMax)
    .map(
      (alert) =>
        `Waiting: ${plainTitle(catalog, { kind: 'firing', severity: 'critical', alerts: [alert], total: 1 })}`,
    );
  if (waiting.length > lines.length) lines.push(`… and ${waiting.length - lines.length} more`);
  const names = ended.map((alert) => alertNameOf({ ...alert, ...nodeFactsOf(catalog, alert) }));
  if (names.length > 0) lines.push(`No longer critical: ${joinNames(names)}`);
  return lines.map((line) => `${line}\n`).join('');
}
