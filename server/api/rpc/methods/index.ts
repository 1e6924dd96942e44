/** All RPC methods of a server. */

import type { RpcMethod } from '../../../../proto/rpc/rpc.ts';
import type { Method } from '../method.ts';
import { acknowledgementMethods } from './acknowledgements.ts';
import { aclMethods } from './acl.ts';
import { agentMethods } from './agents.ts';
import { appliedMethods } from './applied.ts';
import { availabilityMethods } from './availability.ts';
import { catalogMethods } from './catalog.ts';
import { clusterMethods } from './cluster.ts';
import { cursorMethods } from './cursors.ts';
import { customerNoticeMethods } from './customer-notices.ts';
import { definitionMethods } from './definitions.ts';
import { enrollmentMethods } from './enrollment.ts';
import { eventMethods } from './events.ts';
import { journalMethods } from './journal.ts';
import { keyringMethods } from './keyring.ts';
import { kvMethods } from './kv.ts';
import { listMethods } from './lists.ts';
import { livenessMethods } from './liveness.ts';
import { maintenanceMethods } from './maintenance.ts';
import { nodeClaimMethods } from './node-claim.ts';
import { notifyMethods } from './notify.ts';
import { operatorMethods } from './operator.ts';
import { outageMethods } from './outages.ts';
import { parentMethods } from './parents.ts';
import { problemMethods } from './problems.ts';
import { receiverMethods } from './receivers.ts';
import { remoteMethods } from './remote.ts';
import { selfMonitoringMethods } from './self-monitoring.ts';
import { sessionMethods } from './sessions.ts';
import { silenceMethods } from './silences.ts';
import { siteCheckMethods } from './site-checks.ts';
import { snapshotMethods } from './snapshots.ts';
import { ssoMethods } from './sso.ts';
import { statusSettingsMethods } from './status-settings.ts';

export const methods: Readonly<Record<RpcMethod, Method>> = {
  ...acknowledgementMethods,
  ...aclMethods,
  ...agentMethods,
  ...definitionMethods,
  ...appliedMethods,
  ...availabilityMethods,
  ...catalogMethods,
  ...clusterMethods,
  ...cursorMethods,
  ...customerNoticeMethods,
  ...statusSettingsMethods,
  ...enrollmentMethods,
  ...eventMethods,
  ...journalMethods,
  ...keyringMethods,
  ...kvMethods,
  ...listMethods,
  ...livenessMethods,
  ...nodeClaimMethods,
  ...notifyMethods,
  ...operatorMethods,
  ...outageMethods,
  ...parentMethods,
  ...problemMethods,
  ...receiverMethods,
  ...remoteMethods,
  ...siteCheckMethods,
  ...selfMonitoringMethods,
  ...sessionMethods,
  ...silenceMethods,
  ...maintenanceMethods,
  ...snapshotMethods,
  ...ssoMethods,
};
