/** A webhook that records the notifications that it accepts, for tests and benchmarks with real servers. */
import type { toJson } from '../../server/notify/deliver/receivers/common/notification-json.ts';
import { HttpServer } from '../http/server.ts';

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
  readonly #server = new HttpServer(async ({ body }) => ({ status: await this.#receive(JSON.parse(body)) }));

  /** Returns its URL. */
  async start(): Promise<string> {
    return `${(await this.#server.listen()).url}/`;
  }

  stop(): void {
    this.#server.close();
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
