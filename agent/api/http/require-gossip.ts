import { ExpectedError } from '../../../proto/errors.ts';
import type { HttpContext, HttpGossip } from './context.ts';

/**
 * Returns the gossip parts for a route that cannot work without them. Throws NO_GOSSIP on an agent that does
 * not gossip.
 */
export function requireGossip({ gossip }: Pick<HttpContext, 'gossip'>): HttpGossip {
  if (gossip !== null) return gossip;
  throw new ExpectedError('NO_GOSSIP');
}
