/** The checks of the agents, and their changes. */
import { setTimeout as pause } from 'node:timers/promises';
import { atRate } from '../support/steady-rate.ts';
import type { Fleet } from './fleet.ts';
import type { CheckChange } from './messages.ts';
import type { Subscriber } from './subscriber.ts';

const ttlChecks = 8;
/** Most failures end before the default delay of notifications, 3 s. */
const failure = { shortMs: 1_000, lastingMs: 10_000, lastingEvery: 100 };
const failingHttpShare = 0.01;

/** Three services with three checks each. With `serfHealth`, a node has ten checks. */
export function clientConfig(interval: string): object {
  const checks = [
    // The timeout is long because a thousand agents and their service share one thread.
    {
      id: 'http',
      name: 'http',
      http: 'http://127.0.0.1/',
      interval,
      timeout: '50s',
      recovery_interval: '1s',
    },
    ...Array.from({ length: ttlChecks }, (_, at) => ({
      id: `ttl-${at}`,
      name: `ttl-${at}`,
      ttl: '240h',
      status: 'passing',
    })),
  ];
  return {
    services: [0, 1, 2].map((at) => ({
      id: `s${at}`,
      name: `s${at}`,
      port: 8_080 + at,
      tags: ['v1'],
      checks: checks.slice(3 * at, 3 * at + 3),
    })),
  };
}

/** Two fifths of the agents run `large`. The other services have about 13 instances. */
export function serviceNames(number: number, agents: number): string[] {
  return [0, 1, 2].map((at) =>
    at === 0 && number < agents * 0.4 ? 'large' : `small-${(number * 3 + at) % (Math.ceil(agents / 5) + 1)}`,
  );
}

export class Changes {
  /** `NODE/CHECK` of each failure that has to be notified. */
  readonly lasting: string[] = [];
  readonly #fleet: Fleet;
  readonly #subscriber: Subscriber;
  readonly #agents: number;
  readonly #failing = new Set<string>();
  #serial = 0;

  constructor(fleet: Fleet, subscriber: Subscriber, agents: number) {
    this.#fleet = fleet;
    this.#subscriber = subscriber;
    this.#agents = agents;
  }

  /**
   * Fails all TTL checks in turn, and some runs of HTTP checks, while `work` runs. Resolves when all pass
   * again.
   */
  async during(perSecond: number, work: () => Promise<void>): Promise<void> {
    this.#fleet.sendToAll({ kind: 'fail-http', share: failingHttpShare });
    await work().finally(atRate(perSecond / 2, () => void this.#failNext()));
    this.#fleet.sendToAll({ kind: 'fail-http', share: 0 });
    await pause(failure.lastingMs);
  }

  async #failNext(): Promise<void> {
    const serial = this.#serial++;
    const place = (serial * 7_919) % (this.#agents * ttlChecks);
    const number = Math.floor(place / ttlChecks);
    const [node, check] = [`node-${number}`, `ttl-${place % ttlChecks}`];
    const key = `${node}/${check}`;
    if (this.#failing.has(key)) return;
    const set = (status: CheckChange['status']) => {
      this.#subscriber.expect({ node, check, status });
      this.#fleet.processOf(number).send({ kind: 'update-ttl', change: { node, check, status } });
    };
    const isLasting = serial % failure.lastingEvery === 0;
    if (isLasting) this.lasting.push(key);
    this.#failing.add(key);
    set('critical');
    await pause(isLasting ? failure.lastingMs : failure.shortMs);
    set('passing');
    this.#failing.delete(key);
  }
}
