/** A webhook that records the notifications that it accepts, for tests and benchmarks with real servers. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { toJson } from '../../server/notify/deliver/receivers/common/notification-json.ts';

export type Received = ReturnType<typeof toJson>;

export class CountingWebhook {
  /** The first arrival of each key, in order. */
  readonly accepted = new Map<string, Received>();
  /** Further arrivals of accepted keys. */
  readonly repeated: Received[] = [];
  /** False answers with status 503. */
  accepts: (notification: Received) => boolean = () => true;
  /** Runs before the answer is sent. */
  onAccepted: (notification: Received) => void | Promise<void> = () => {};
  readonly #server = createServer((request, response) => {
    void json(request).then(
      async (body) => response.writeHead(await this.#receive(body as Received)).end(),
      // The sender was killed.
      () => response.destroy(),
    );
  });

  /** Returns its URL. */
  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** The kinds of notifications that a receiver got for each check, such as `firing resolved`. */
  histories(receiver: string): Map<string, string> {
    const found = new Map<string, string>();
    for (const { Receiver, Kind, Alerts } of this.accepted.values()) {
      if (Receiver !== receiver) continue;
      for (const { Check } of Alerts) found.set(Check, `${found.get(Check) ?? ''} ${Kind}`.trim());
    }
    return found;
  }

  async #receive(notification: Received): Promise<number> {
    if (!this.accepts(notification)) return 503;
    if (this.accepted.has(notification.Key)) this.repeated.push(notification);
    else this.accepted.set(notification.Key, notification);
    await this.onAccepted(notification);
    return 200;
  }
}
