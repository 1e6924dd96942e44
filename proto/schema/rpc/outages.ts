/** The RPC method for outages, in which many hosts fail at about the same time. */
import { call, noParams } from './wire.ts';

export const outageRpc = {
  /**
   * Lists the ongoing outages, in which many hosts fail together
   * (`server/notify/decide/incidents/outage-guard.ts`). Rejects with NO_LEADER while there is no leader.
   */
  'outage.list': call(noParams).returns<{ scopes: readonly string[] }>(),
};
