/** Whether many hosts have failed at once, so that automatic changes should wait. */
import { isExpected } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc.ts';

/** True also when no server responds: then this host may be cut off, and its services fail because of that. */
export async function isOutage(rpc: Rpc): Promise<boolean> {
  try {
    const { scopes } = await rpc.call('outage.list', {});
    return scopes.length > 0;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return true;
  }
}
