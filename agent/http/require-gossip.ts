import { ExpectedError } from '../../proto/errors.ts';
import type { HttpContext, HttpGossip } from './context.ts';

/** The start of the refusal, by which commands recognize a remote agent. */
export const noGossipText = 'a remote agent does not gossip';

/** Returns the gossip parts for a route that cannot work without them. Throws BAD_REQUEST on an agent that does not gossip. */
export function requireGossip({ gossip }: Pick<HttpContext, 'gossip'>): HttpGossip {
  if (gossip !== null) return gossip;
  throw new ExpectedError('BAD_REQUEST', `${noGossipText}: send this request to a server or a client agent`);
}
