/**
 * Two webhooks and the heartbeat service. Each has its own port, so that a firewall can block one of them.
 */
import { HttpServer } from '../http/server.ts';
import type { Network } from './network.ts';
import type { Report } from './report.ts';

export const receiverPorts = { pager: 9001, chat: 9002, heartbeat: 9003 };
export const heartbeatIntervalMs = 5_000;

export interface Notification {
  readonly Key: string;
  readonly Receiver: string;
  readonly Incident: string;
  readonly Kind: string;
  readonly Title: string;
  readonly Text: string;
  readonly Alerts: readonly { readonly Node: string; readonly Check: string; readonly Status: string }[];
}

export class Receivers {
  /** Without repetitions of a key. */
  readonly notifications: Notification[] = [];
  /** The `notify` block of the servers. It has no routes, so that the defaults are tested. */
  readonly config: object;
  lastHeartbeatMs = 0;

  constructor(network: Network, report: Report) {
    for (const port of [receiverPorts.pager, receiverPorts.chat]) {
      void new HttpServer(({ body }) => {
        const notification: Notification = JSON.parse(body);
        const { Key, Receiver, Kind, Title, Text } = notification;
        if (this.notifications.some((earlier) => earlier.Key === Key)) return;
        const isKnownText = this.notifications.some((it) => it.Title === Title && it.Text === Text);
        this.notifications.push(notification);
        report.log(`${Receiver} gets ${Kind}: ${Title}\n${isKnownText ? '' : Text}`);
      }).listen({ host: network.testAddress, port });
    }
    void new HttpServer(() => {
      const gapMs = Date.now() - this.lastHeartbeatMs;
      if (this.lastHeartbeatMs > 0 && gapMs > 3 * heartbeatIntervalMs) {
        report.log(`heartbeat after a gap of ${Math.round(gapMs / 1_000)} s`);
      }
      this.lastHeartbeatMs = Date.now();
    }).listen({ host: network.testAddress, port: receiverPorts.heartbeat });

    const url = (name: keyof typeof receiverPorts) => `http://${network.testAddress}:${receiverPorts[name]}/`;
    this.config = {
      receivers: (['pager', 'chat'] as const).map((name) => ({ name, type: 'webhook', url: url(name) })),
      heartbeat: { url: url('heartbeat'), interval: `${heartbeatIntervalMs}ms` },
    };
  }
}
