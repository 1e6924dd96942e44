/**
 * What a subscriber and the receivers of a simulated cluster have learned, as short lines that a test can
 * compare.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Notification, Receiver } from '../../../server/notify/notification.ts';
import { timeOf } from '../checkers/node-history.ts';
import type { WholeSystem } from '../system/cluster.ts';
import type { SystemHost } from '../system/host.ts';
import { subscribe } from '../system/subscriber.ts';

export interface Message extends Notification {
  /** When it arrived. */
  readonly atMs: number;
}

export class Observer {
  readonly events: HealthEvent[] = [];
  /** Without repetitions of the same key. */
  readonly messages: Message[] = [];
  readonly #system: WholeSystem;
  readonly #keys = new Set<string>();
  #markMs = 0;

  constructor(system: WholeSystem) {
    this.#system = system;
  }

  /** The methods below ignore what happened before this call, and count their seconds from it. */
  mark(): void {
    this.#markMs = this.#system.clock.nowMs();
  }

  /**
   * Lines such as `node.failed r1` and `check.changed r1/shop critical`. By default without `problem.*` and
   * `alert.*`.
   */
  logged(pattern = /^(?!problem|alert)/): string[] {
    return this.#events()
      .map(lineOfEvent)
      .filter((line) => pattern.test(line));
  }

  /** Lines such as `firing r1` and `resolved r1/shop`. Default: of all receivers. */
  told(receiver?: string): string[] {
    return this.#messages()
      .filter((message) => message.receiver === (receiver ?? message.receiver))
      .map(lineOfMessage);
  }

  /** All lines of `logged` and of `told`. */
  everything(): string[] {
    return [...this.logged(/^/), ...this.told()];
  }

  /** The first event with this line of `logged`. Throws if there is none. */
  event(line: string): HealthEvent & { readonly seconds: number } {
    const event = this.#events().find((each) => lineOfEvent(each) === line);
    if (event === undefined) throw new Error(`"${line}" is not among: ${this.logged().join(', ')}`);
    return { ...event, seconds: this.secondsAt(event.Time) };
  }

  /** The first notification with this line of `told`. Throws if there is none. */
  message(line: string): Message & { readonly seconds: number } {
    const message = this.#messages().find((each) => lineOfMessage(each) === line);
    if (message === undefined) throw new Error(`"${line}" is not among: ${this.told().join(', ')}`);
    return { ...message, seconds: (message.atMs - this.#markMs) / 1_000 };
  }

  /** Converts a time in RFC 3339. */
  secondsAt(time: string): number {
    return (timeOf({ Time: time } as HealthEvent) - this.#markMs) / 1_000;
  }

  /** A receiver that accepts everything. `clock` is the process of the server. */
  receiver(name: string, clock: Clock): Receiver {
    return {
      name,
      send: async (notification) => {
        await new Promise<void>((resolve) => void clock.after(10, resolve));
        if (!this.#keys.has(notification.key)) {
          this.#keys.add(notification.key);
          this.messages.push({ ...notification, atMs: this.#system.clock.nowMs() });
          this.#system.note(
            `  ${name} is told ${lineOfMessage(notification)}: ${JSON.stringify(notification.text)}`,
          );
        }
        return { kind: 'delivered', detail: 'HTTP 200' };
      },
    };
  }

  /** Reads the event log from the server that has the most events. */
  subscribe(): void {
    const { clock, servers } = this.#system;
    const random = this.#system.random.fork('observer');
    const offsetOf = (server?: SystemHost) => Number(server?.api?.raftStatus()?.last_offset ?? 0);
    const newest = () =>
      servers
        .filter(({ up, host, api }) => up && host.running && api !== null)
        .sort((a, b) => offsetOf(b) - offsetOf(a))[0];
    let position = 0;
    void subscribe({
      clock,
      random,
      source: () => {
        const server = newest();
        if (server === undefined) return null;
        const { host, api } = server;
        const abort = new AbortController();
        const stopWatching = host.onEnd(() => abort.abort());
        const leaveIfBehind = () => {
          if (abort.signal.aborted) stopWatching();
          else if (host.running && offsetOf(server) >= offsetOf(newest())) clock.after(1_000, leaveIfBehind);
          else abort.abort();
        };
        leaveIfBehind();
        return { rpc: api!.rpc, signal: abort.signal };
      },
      position: () => position,
      receive: (record) => {
        if ('Gap' in record) position = record.Gap.To;
        if (!('Offset' in record)) return;
        position = record.Offset;
        this.#enter(record);
      },
      stopped: () => false,
    });
  }

  #enter(event: HealthEvent): void {
    const { referenceLog } = this.#system;
    // After a restore, the offsets jump and the statuses of the checks go back.
    if (event.Offset === referenceLog.last + 1) referenceLog.applied('the observer', [event]);
    this.events.push(event);
    const evidence = event.Kind.startsWith('node.') ? ` ${JSON.stringify(event.Evidence)}` : '';
    this.#system.note(
      `  event ${event.Offset} of ${timeOf(event) / 1_000} s: ${lineOfEvent(event)}${evidence}`,
    );
  }

  #events(): HealthEvent[] {
    return this.events.filter((event) => timeOf(event) >= Math.floor(this.#markMs));
  }

  #messages(): Message[] {
    return this.messages.filter(({ atMs }) => atMs >= this.#markMs);
  }
}

function lineOfEvent({ Kind, Node, Check, Service, To }: HealthEvent): string {
  return `${Kind} ${subjectOf(Node, Check, Service)}${Kind.startsWith('check.') ? ` ${To}` : ''}`.trim();
}

function lineOfMessage({ kind, alerts }: Notification): string {
  return [kind, ...alerts.map(({ node, check, service }) => subjectOf(node, check, service)).sort()].join(
    ' ',
  );
}

function subjectOf(node: string, check: string, service: string): string {
  return [node, check || service].filter((part) => part !== '').join('/');
}
