/** Whether many hosts have failed at once, so that automatic changes should wait. */
import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';

/**
 * Asks the servers whether there is an outage. Also returns true if no server responds, because this host may
 * then be cut off, which would explain its failing services.
 */
export async function isOutage(rpc: Rpc): Promise<boolean> {
  try {
    const { scopes } = await rpc.call('outage.list', {});
    return scopes.length > 0;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return true;
  }
}
