/** Notifications for tests of receivers. */
import { realReceiverHost } from '../../../../../agent/run/daemon/receiver-host.ts';
import type { ReceiverConfig } from '../../../../../proto/schema/notify/receivers.ts';
import { makeReceiver } from '../../../../../server/notify/deliver/receivers/index.ts';
import type { Alert, DeliveryResult, Notification } from '../../../../../server/notify/notification.ts';

export const alert: Alert = {
  node: 'web-1',
  service: '',
  check: 'disk',
  name: 'Disk',
  status: 'critical',
  output: '/var: 97 % used',
  sinceWallMs: Date.parse('2025-12-21T03:12:00Z'),
  resolvedWallMs: null,
  labels: { datacenter: 'dc1', team: 'shop' },
  offset: 17,
};

export const firing: Notification = {
  key: '7f3c/ops/ab12-17/1',
  receiver: 'ops',
  incident: 'ab12-17',
  number: 1,
  kind: 'firing',
  severity: 'critical',
  title: 'web-1: Disk is critical',
  text: 'Since 03:12 UTC (12 min)\n/var: 97 % used',
  alerts: [alert],
  total: 1,
  url: 'https://rollcall.example.com/ui/nodes/web-1',
  ackUrl: 'https://rollcall.example.com/v1/notify/ack?token=x',
};

export const resolved: Notification = {
  ...firing,
  key: '7f3c/ops/ab12-17/2',
  number: 2,
  kind: 'resolved',
  title: 'web-1: Disk has recovered after 12 min',
  alerts: [{ ...alert, status: 'passing', resolvedWallMs: alert.sinceWallMs + 720_000 }],
  ackUrl: '',
};

/** Sends with the real network and processes of this host. */
export function send(
  config: Omit<ReceiverConfig, 'name'> & Record<string, unknown>,
  notification: Notification = firing,
  signal: AbortSignal = new AbortController().signal,
): Promise<DeliveryResult> {
  const receiver = makeReceiver({ name: 'ops', timeout: '60s', ...config } as ReceiverConfig, {
    ...realReceiverHost(() => []),
    hostname: 'mon-1',
  });
  return receiver.send(notification, signal);
}
