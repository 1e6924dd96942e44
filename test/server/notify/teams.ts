/** A cluster with the chats `ops` and `shop`. Only `ops` gets everything. */
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { Scenario } from './scenario.ts';

export const chat = (name: string, keys = {}) =>
  ({ name, type: 'slack', url: `https://chat.example.com/${name}`, ...keys }) as const;

export function target(name: string, keys = {}, checkKeys = {}) {
  return {
    name,
    ...keys,
    checks: [{ id: 'port', tcp: `${name}.example.com:443`, interval: '10s', ...checkKeys }],
  };
}

export const sites = (count: number) => Array.from({ length: count }, (_, index) => `site-${index}`);

const refused = 'dial tcp 192.0.2.1:443: connect: connection refused';

export class Teams extends Scenario {
  /** The receivers that cannot be reached. */
  readonly unreachable = new Set<string>();
  readonly #delivered: string[] = [];

  constructor(targets: ReturnType<typeof target>[] = [], settings: NotifySettings = {}) {
    super();
    this.traits = { isForPeople: true, waitingMax: 50 };
    const receivers = [chat('ops', { default: true }), chat('shop', { default: false })];
    this.restart({ page_url: 'https://rollcall.example.com', receivers, ...settings });
    if (targets.length > 0) this.fleet.applyFiles({ targets });
    for (const { name } of targets) this.fleet.setTarget(name, 'passing');
    this.answer = (queued) => {
      if (this.unreachable.has(queued.receiver)) return { kind: 'retry', reason: 'connection refused' };
      const { title, text, ackUrl } = this.render(queued);
      this.#delivered.push(`${queued.receiver}: ${title}\n${text}${ackUrl && '\n[acknowledge]'}`);
      return { kind: 'delivered', detail: 'ok' };
    };
    this.seconds(120);
  }

  /** Sets the status of targets one after the other, and lets `seconds` pass after each. */
  turn(names: string | readonly string[], status: 'passing' | 'critical', seconds: number): void {
    for (const name of [names].flat()) {
      this.fleet.setTarget(name, status, status === 'critical' ? refused : '');
      this.seconds(seconds);
    }
  }

  /** The messages that were delivered since the last call, each as `RECEIVER: TITLE` and then the text. */
  messages(): string[] {
    return this.#delivered.splice(0);
  }

  firstLines(): string[] {
    return this.messages().map((message) => message.split('\n')[0]!);
  }

  /** Lets hours pass without the leader's wake-ups of every second. */
  hours(hours: number): void {
    for (let hour = 0; hour < hours; hour++) {
      this.withoutLeader(3_599);
      this.seconds(1);
    }
  }
}
