/**
 * An agent whose disk has lost records, or was restored from an image, starts with statuses that are older than
 * the catalog's. It takes the catalog's at its first comparison. But if the definition of a check has changed
 * meanwhile, the agent first sends that check with its saved status, which would log a false recovery or failure.
 */

import { withOutput } from '../../../../proto/schema/with-output.ts';
import type { Change } from '../change.ts';
import type { CheckInput } from './checks.ts';

const results: ReadonlySet<string> = new Set(['passing', 'warning', 'critical']);

/** Returns a check that such an agent has sent, with the catalog's result in place of its saved one. */
export function withCatalogStatus({ catalog }: Change, sent: CheckInput): CheckInput {
  const known = catalog.check(sent.node, sent.id);
  if (known?.serviceId !== sent.serviceId || known.status === sent.status) return sent;
  const hasResults = results.has(sent.status) && results.has(known.status);
  return hasResults ? withOutput({ ...sent, status: known.status }, known) : sent;
}
