/** Outages of many hosts. */
import { call, noParams } from './wire.ts';

export const outageRpc = {
  /** Outages of many hosts that last now (`server/notify/suppression/outage-guard.ts`). Rejects with NO_LEADER while there is none. */
  'outage.list': call(noParams).returns<{ scopes: readonly string[] }>(),
};
