/** `/v1/notify`: the state of the receivers, and the newest notifications. */
import type { NotificationResult, ReceiverStatus } from '../../../proto/rpc.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';
import type { ApiNotification, ApiReceiver } from './status-schemas.ts';

const schemas = () => import('./status-schemas.ts');

export const notifyRoutes = defineRoutes(schemas, {
  'GET /v1/notify/status': {
    access: 'operator:read',
    handler: async (_request, { rpc }) => {
      const { configured, warnings, lag, receivers, recent } = await rpc.call('notify.status', {});
      return json({
        Configured: configured,
        Warnings: warnings,
        Lag: lag,
        Receivers: receivers.map(receiverJson),
        Recent: recent.map(resultJson),
      });
    },
  },
  'GET /v1/notify/failed': {
    access: 'operator:read',
    handler: async (_request, { rpc }) => json((await rpc.call('notify.failed', {})).failed.map(resultJson)),
  },
  'PUT /v1/notify/retry': {
    access: 'operator:write',
    handler: async (_request, { rpc }) => json({ Count: (await rpc.call('notify.retry', {})).count }),
  },
});

function receiverJson(receiver: ReceiverStatus): ApiReceiver {
  return {
    Name: receiver.name,
    Reachable: receiver.reachable,
    Waiting: receiver.waiting,
    OldestWaiting: receiver.oldestMs === null ? '' : isoTime(receiver.oldestMs),
    OpenIncidents: receiver.openIncidents,
    Delivered: receiver.delivered,
    Failed: receiver.failed,
    LastError: receiver.lastError,
  };
}

function resultJson({
  atMs,
  receiver,
  incident,
  number,
  kind,
  title,
  result,
  detail,
}: NotificationResult): ApiNotification {
  return {
    Time: isoTime(atMs),
    Receiver: receiver,
    Incident: incident,
    Number: number,
    Kind: kind,
    Title: title,
    Result: result,
    Detail: detail,
  };
}
