/**
 * RPC methods with which servers check each other, to find out whether the cluster can still record events
 * and deliver notifications.
 */
import { selfMonitoringRpc } from '../../../../proto/schema/rpc/self-monitoring.ts';
import { defineMethods, localRead } from '../method.ts';
import { monitorOf } from './context.ts';

export const selfMonitoringMethods = defineMethods(selfMonitoringRpc, {
  'server.probe': {
    access: 'servers',
    ...localRead,
    handle: (params, { context }) => monitorOf(context).probe(params),
  },
  'server.progress': {
    access: 'servers',
    ...localRead,
    handle: (_, { context }) => monitorOf(context).alarm.report(),
  },
});
