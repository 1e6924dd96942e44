import type { ResultOf } from '../../proto/rpc.ts';
import type { Catalog } from './catalog.ts';

/** The answer of `catalog.metrics`. It reads no rows. */
export function metricsOf({ lookups }: Catalog): ResultOf<'catalog.metrics'> {
  const names = (state: string) => [...lookups.nodeState.nodes(state).keys()];
  return {
    nodes: { alive: names('alive'), failed: names('failed'), left: names('left') },
    checks: lookups.checkStatus.counts(),
  };
}
