/** What happens to the fleet. Each phase returns its figures. */
import { setTimeout as pause } from 'node:timers/promises';
import type { CountingWebhook } from '../../../e2e/counting-webhook.ts';
import { until } from '../../support/program.ts';
import { atRate } from '../../support/steady-rate.ts';
import type { CheckChange } from '../messages.ts';
import { delaysText } from '../sampler.ts';
import type { Subscriber } from '../subscriber.ts';
import { type Agents, promptAgents } from './agents.ts';
import { ttlCheckIds } from './checks.ts';
import type { Figures } from './figures.ts';
import type { Servers } from './servers.ts';

export interface Scene {
  readonly servers: Servers;
  readonly agents: Agents;
  readonly subscriber: Subscriber;
  readonly webhook: CountingWebhook;
  readonly count: number;
  /** How many of the agents are real. */
  readonly real: number;
  /** The length of the phases `idle` and `steady`. */
  readonly seconds: number;
  /** The time in which all hosts fail in the phase `burst`. */
  readonly burstSeconds: number;
  readonly failedAfterMs: number;
  /** Of the largest server before the first host was enrolled. */
  readonly emptyRssMiB: number;
}

/** Agents that have started and have not joined yet. They share the cores with the servers. */
const joiningMax = 250;
const steadyPerSecond = 50;
/** Most failures of the phase `steady` end before the default delay of notifications, 3 s. */
const failure = { shortMs: 1_000, lastingMs: 10_000, lastingEvery: 100 };
/** How long after `remote.failed_after` a false failure is still awaited. */
const verdictMarginMs = 15_000;
const waitMsMax = 600_000;
const balance = { sampleMs: 15_000, shareMax: 1.2, evenSamples: 3, waitMsMax: 300_000 };
/**
 * A prime, so that its multiples visit all hosts in a mixed order. In the order of their numbers, all real
 * agents would have work at the same moment. 50 such processes leave the leader less than a tenth of a core
 * for several seconds, which causes an election.
 */
const stride = 104_729;

const secondsSince = (startMs: number) => `${((performance.now() - startMs) / 1_000).toFixed(1)} s`;
const waitFor = (what: string, isDone: () => boolean) =>
  until(what, async () => isDone() || undefined, waitMsMax);

export class Phases {
  /**
   * The Raft terms that were used up to replace a stopped leader. A vote may be split, so one election can
   * take several terms.
   */
  neededTerms = 0;
  readonly #scene: Scene;
  /** The servers' CPU time in each millisecond of the phase `idle`. */
  #idleShare = 0;
  #serial = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Includes the idle time of the agents that have joined earlier. */
  async join(): Promise<Figures> {
    const { servers, agents, subscriber, count, real } = this.#scene;
    const beforeMs = servers.cpuMs();
    for (let number = 0; number < count; number++) {
      agents.start(number);
      // A real agent needs much CPU time to start.
      const aheadMax = number < real ? 2 : joiningMax;
      await waitFor('more agents have joined', () => number - subscriber.joined.size < aheadMax);
    }
    await waitFor('all agents have joined', () => subscriber.joined.size === count);
    await this.#untilInSync();
    const joinMs = (servers.cpuMs() - beforeMs) / count;
    // A real agent loads more code for its first request with a body. That must not take the cores from the
    // servers during the burst.
    for (let number = 0; number < real; number++)
      await agents.change(number, { node: `node-${number}`, check: 'ttl-0', status: 'passing' });
    return { joinMs };
  }

  async idle(): Promise<Figures> {
    const { servers, count, seconds, emptyRssMiB } = this.#scene;
    // The agents compare their checks with the catalog up to 3 s after they have connected.
    await pause(5_000);
    const beforeMs = servers.cpuMs();
    await pause(seconds * 1_000);
    this.#idleShare = (servers.cpuMs() - beforeMs) / (seconds * 1_000);
    const memoryKiB = ((Math.max(...servers.rssMiB()) - emptyRssMiB) * 1_024) / count;
    return { idleMicros: (this.#idleShare * 1e6) / count, memoryKiB };
  }

  /**
   * One check fails on every host, and recovers when the webhook was told. The figure is that of the
   * failures.
   */
  async burst(): Promise<Figures> {
    const failed = await this.#changeAll('critical');
    const recovered = await this.#changeAll('passing');
    console.log(`  CPU time for each recovery: ${recovered.cpuMs.toFixed(2)} ms`);
    return { burstMs: failed.cpuMs, burstS: failed.receivedS };
  }

  async steady(): Promise<Figures> {
    const { servers, subscriber, seconds } = this.#scene;
    const [beforeMs, startMs, first] = [servers.cpuMs(), performance.now(), subscriber.delaysMs.length];
    await this.#whileChanging(() => pause(seconds * 1_000));
    const usedMs = servers.cpuMs() - beforeMs - this.#idleShare * (performance.now() - startMs);
    return { steadyMs: usedMs / (subscriber.delaysMs.length - first) };
  }

  /** Kills the leader while checks change, and starts it again when all agents have a connection. */
  async failover(): Promise<Figures> {
    const { servers, subscriber } = this.#scene;
    const { host } = await servers.leader();
    const first = subscriber.delaysMs.length;
    await this.#whileChanging(async () => {
      await pause(2_000);
      await this.#replaceLeader(() => servers.stop(host, 'SIGKILL'));
      await Promise.all([this.#untilConnected(), pause(15_000)]);
    });
    const failoverS = this.#longestDelayS(first, promptAgents);
    servers.start(host);
    await servers.leader();
    await this.#untilInSync();
    return { failoverS };
  }

  /** Restarts one server after another while checks change, and waits only as `systemctl restart` does. */
  async rolling(): Promise<Figures> {
    const { servers, subscriber, count } = this.#scene;
    const first = subscriber.delaysMs.length;
    await this.#whileChanging(async () => {
      for (const host of servers.hosts) {
        const stop = async () => {
          const [connections, stopMs] = [await servers.connections(), performance.now()];
          await servers.stop(host, 'SIGTERM');
          console.log(
            `  ${host.name} stopped in ${secondsSince(stopMs)}; agents before: ${connections.join('/')}`,
          );
        };
        await ((await servers.leader()).host === host ? this.#replaceLeader(stop) : stop());
        const startMs = performance.now();
        servers.start(host);
        await waitFor(`${host.name} is ready`, host.isReady);
        console.log(
          `  ${host.name} was ready after ${secondsSince(startMs)}; so far ${delaysText(subscriber.delaysMs.slice(first))}`,
        );
      }
      await this.#untilConnected();
    });
    await this.#untilInSync();
    return {
      rollingS: this.#longestDelayS(first, count),
      rollingPromptS: this.#longestDelayS(first, promptAgents),
    };
  }

  /** Waits while checks change until the agents have been spread evenly for 30 s, but at most five minutes. */
  async balance(): Promise<Figures> {
    const { servers, count } = this.#scene;
    const startMs = performance.now();
    let largestShare = 0;
    await this.#whileChanging(async () => {
      for (let evenSamples = 0; ; await pause(balance.sampleMs)) {
        const connections = await servers.connections();
        largestShare = (Math.max(...connections) * connections.length) / count;
        console.log(
          `  after ${secondsSince(startMs)}: ${connections.join('/')} agents, ${largestShare.toFixed(2)} times the share`,
        );
        evenSamples = largestShare <= balance.shareMax ? evenSamples + 1 : 0;
        if (evenSamples === balance.evenSamples || performance.now() - startMs >= balance.waitMsMax) return;
      }
    });
    return { largestShare };
  }

  /** Kills all servers, starts them again, and waits until a host without a connection would have failed. */
  async restart(): Promise<Figures> {
    const { servers } = this.#scene;
    await this.#replaceLeader(async () => {
      await Promise.all(servers.hosts.map((host) => servers.stop(host, 'SIGKILL')));
      for (const host of servers.hosts) servers.start(host);
    });
    await Promise.all([this.#untilConnected(), pause(this.#scene.failedAfterMs + verdictMarginMs)]);
    await this.#untilInSync();
    // A change shows that the real agents are back too.
    for (const status of ['critical', 'passing'] as const)
      for (let number = 0; number < this.#scene.real; number++) await this.#change(number, 'ttl-1', status);
    await this.#untilReceived();
    return {};
  }

  /** Of the changes from the number `first` on, on the first `hosts` hosts. */
  #longestDelayS(first: number, hosts: number): number {
    const { delaysMs, changedNodes } = this.#scene.subscriber;
    return delaysMs
      .filter((_, at) => at >= first && Number(changedNodes[at]!.slice('node-'.length)) < hosts)
      .reduce((longestS, delayMs) => Math.max(longestS, delayMs / 1_000), 0);
  }

  async #replaceLeader(stop: () => Promise<void>): Promise<void> {
    const { servers } = this.#scene;
    const { term } = await servers.leader();
    const startMs = performance.now();
    await stop();
    this.neededTerms += (await servers.leader()).term - term;
    console.log(`  a new leader after ${secondsSince(startMs)}`);
  }

  /** `cpuMs` is the servers' CPU time for each change, until the webhook was told. */
  async #changeAll(status: CheckChange['status']): Promise<{ cpuMs: number; receivedS: number }> {
    const { servers, subscriber, webhook, count, burstSeconds } = this.#scene;
    const [beforeMs, startMs, first] = [servers.cpuMs(), performance.now(), subscriber.delaysMs.length];
    const notifications = webhook.accepted.size;
    let next = 0;
    const stop = atRate(
      count / burstSeconds,
      () => next < count && void this.#change((next++ * stride) % count, 'ttl-0', status),
    );
    await waitFor('all hosts have changed', () => next === count).finally(stop);
    await this.#untilReceived();
    console.log(
      `  ${status} after ${secondsSince(startMs)}: ${delaysText(subscriber.delaysMs.slice(first))}`,
    );
    const receivedS = (performance.now() - startMs) / 1_000;
    // Problems open 3 s after their failure.
    await pause(4_000);
    await waitFor('the webhook was told', () => webhook.accepted.size > notifications);
    for (let events = -1; events < subscriber.counts.events; await pause(1_000))
      events = subscriber.counts.events;
    console.log(`  ${webhook.accepted.size - notifications} notifications after ${secondsSince(startMs)}`);
    return { cpuMs: (servers.cpuMs() - beforeMs) / count, receivedS };
  }

  /**
   * Fails the TTL checks in turn while `work` runs, every second time on one of the `promptAgents`. Resolves
   * when the subscriber knows that all pass again.
   */
  async #whileChanging(work: () => Promise<unknown>): Promise<void> {
    const { count } = this.#scene;
    const failing = new Map<number, Promise<void>>();
    const fail = async (place: number, forMs: number) => {
      const [number, check] = [
        Math.floor(place / ttlCheckIds.length),
        ttlCheckIds[place % ttlCheckIds.length]!,
      ];
      await this.#change(number, check, 'critical');
      await pause(forMs);
      await this.#change(number, check, 'passing');
      failing.delete(place);
    };
    const stop = atRate(steadyPerSecond / 2, () => {
      const serial = this.#serial++;
      const hosts = serial % 2 === 0 ? count : Math.min(count, promptAgents);
      const place = (serial * stride) % (hosts * ttlCheckIds.length);
      const forMs = serial % failure.lastingEvery === 0 ? failure.lastingMs : failure.shortMs;
      if (!failing.has(place)) failing.set(place, fail(place, forMs));
    });
    await work().finally(stop);
    await Promise.all(failing.values());
    await this.#untilReceived();
  }

  #change(number: number, check: string, status: CheckChange['status']): Promise<void> {
    const change = { node: `node-${number}`, check, status };
    this.#scene.subscriber.expect(change);
    return this.#scene.agents.change(number, change);
  }

  async #untilReceived(): Promise<void> {
    await waitFor('all changes have arrived', () => this.#scene.subscriber.missing === 0);
  }

  async #untilConnected(): Promise<void> {
    const startMs = performance.now();
    await this.#untilAll('isConnected', 'all agents are connected');
    console.log(`  all light agents were connected after ${secondsSince(startMs)}`);
  }

  #untilInSync(): Promise<void> {
    return this.#untilAll('isInSync', 'all agents are in sync');
  }

  async #untilAll(test: 'isConnected' | 'isInSync', what: string): Promise<void> {
    const isDone = async () => {
      await pause(900);
      return (await this.#scene.agents.all(test)) || undefined;
    };
    await until(what, isDone, waitMsMax);
  }
}
