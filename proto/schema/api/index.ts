/** The endpoints of the HTTP API that the servers answer. */
import { allowedServicesOperations } from './allowed-services.ts';
import { fleetOperations } from './fleet.ts';
import { joinTokenOperations } from './join-tokens.ts';
import { listOperations } from './lists.ts';
import { notifyOperations } from './notify.ts';

export const operations = {
  ...allowedServicesOperations,
  ...fleetOperations,
  ...joinTokenOperations,
  ...listOperations,
  ...notifyOperations,
};
