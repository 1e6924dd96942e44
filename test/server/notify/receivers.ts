/** Receivers for tests: they keep what they are sent, and fail when the test wants it. */

import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type {
  DeliveryResult,
  Notification,
  NotifyPorts,
  Receiver,
} from '../../../server/notify/notification.ts';

const delivered: DeliveryResult = { kind: 'delivered', detail: 'HTTP 200' };

export class TestReceivers implements NotifyPorts {
  /** All attempts that reached a receiver, in order. */
  readonly received: Notification[] = [];
  readonly pings: string[] = [];
  /** The next answers; afterwards everything is delivered. */
  answer: (notification: Notification) => DeliveryResult | Promise<DeliveryResult> = () => delivered;
  #config: NotifyConfig;

  constructor(settings: NotifySettings) {
    this.#config = notifyConfigOf(settings);
  }

  configure(settings: NotifySettings): void {
    this.#config = notifyConfigOf(settings);
  }

  config(): NotifyConfig {
    return this.#config;
  }

  async makeReceiver({ name }: { readonly name: string }): Promise<Receiver> {
    return {
      name,
      send: async (notification) => {
        this.received.push(notification);
        return await this.answer(notification);
      },
    };
  }

  async ping(url: string): Promise<void> {
    this.pings.push(url);
  }

  /** What was received since the last call, as `receiver kind number: node/check …`. */
  take(): string[] {
    return this.received
      .splice(0)
      .map(({ receiver, kind, number, alerts, total }) =>
        [
          `${receiver} ${kind} ${number}:`,
          ...alerts.map(({ node, check }) => `${node}/${check}`),
          ...(total > alerts.length ? [`of ${total}`] : []),
        ].join(' '),
      );
  }
}

export function webhook(name: string) {
  return { type: 'webhook' as const, name, url: 'https://example.com/hook' };
}
