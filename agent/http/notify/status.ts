/** `/v1/notify`: the delivery state of each notification receiver, and the newest notifications. */

import { ExpectedError } from '../../../proto/errors.ts';
import type { NotificationResult, ReceiverStatus } from '../../../proto/rpc.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { ApiNotification, ApiReceiver, Explanation } from './status-schemas.ts';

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
  'GET /v1/notify/explain': { access: 'operator:read', handler: explain },
  'PUT /v1/notify/retry': {
    access: 'operator:write',
    handler: async (_request, { rpc }) => json({ Count: (await rpc.call('notify.retry', {})).count }),
  },
});

async function explain(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse<Explanation>> {
  const node = request.get('node');
  const check = request.get('check');
  if (node === '') throw new ExpectedError('BAD_REQUEST', 'Missing node: add ?node=NAME');
  const found = await rpc.call('notify.explain', { node, check });
  return json({
    Node: node,
    Check: check,
    Configured: found.configured,
    Suppressed: found.suppressed,
    ServiceReceivers: found.serviceReceivers,
    StartPeriodMs: found.startPeriodMs,
    Receivers: found.receivers.map((each) => ({
      Severity: each.severity,
      Receiver: each.receiver,
      // Number the notification routes (`notify.routes`) from 0, as the messages of `rollcall validate` do.
      Route: each.route - 1,
      AfterMs: each.afterMs,
      Escalation: each.escalation,
      RepeatMs: each.repeatMs,
      Group: each.group,
      Active: each.activeNow,
    })),
  });
}

function receiverJson(receiver: ReceiverStatus): ApiReceiver {
  return {
    Name: receiver.name,
    Reachable: receiver.reachable,
    Waiting: receiver.waiting,
    OldestWaiting: receiver.oldestWallMs === null ? '' : isoTime(receiver.oldestWallMs),
    OpenIncidents: receiver.openIncidents,
    Delivered: receiver.delivered,
    Failed: receiver.failed,
    LastError: receiver.lastError,
  };
}

function resultJson({
  atWallMs,
  receiver,
  incident,
  number,
  kind,
  title,
  result,
  detail,
}: NotificationResult): ApiNotification {
  return {
    Time: isoTime(atWallMs),
    Receiver: receiver,
    Incident: incident,
    Number: number,
    Kind: kind,
    Title: title,
    Result: result,
    Detail: detail,
  };
}
