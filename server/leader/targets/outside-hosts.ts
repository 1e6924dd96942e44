/**
 * Knows where the hosts of targets and receivers are, and tests a few of those outside with a connection or a ping.
 * Names are resolved in advance, because without an uplink they usually cannot be resolved any more.
 */
import { isIP, isIPv6 } from 'node:net';
import { type AddressList, listOf } from '../../../proto/parse/address-lists.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { isOutside, networkOf, type Sign } from './uplink-verdict.ts';

/** How a host is tested: with a TCP connection to a port, or with a ping. */
export interface Probe {
  readonly host: string;
  readonly port: number | 'ping';
}

/** What the leader needs from its host for this. No method rejects. */
export interface OutsidePorts {
  /** Returns the IP addresses of a name, or none if the lookup fails or is aborted. */
  lookup(host: string, signal: AbortSignal): Promise<readonly string[]>;
  /** Whether this IP address answers the ping, or accepts or refuses the connection, which sends no data. */
  answers(address: Probe, signal: AbortSignal): Promise<boolean>;
  /** Returns the networks to which this host is directly connected, in CIDR notation. */
  subnets(): readonly string[];
}

export const noOutside: OutsidePorts = {
  lookup: async () => [],
  answers: async () => false,
  subnets: () => [],
};

export interface Place {
  readonly addresses: readonly string[];
  readonly isOutside: boolean;
}

/** A target or receiver that the leader may test. */
export interface Candidate extends Probe {
  readonly name: string;
}

interface Witness extends Candidate {
  /** A firewall may let only the agents out. So silence means nothing unless it has answered this leader. */
  hasAnswered: boolean;
  /** How it has failed the last test, and when the first of the failed tests in a row began. */
  failure: { readonly state: 'silent' | 'unresolved'; readonly sinceMs: number } | null;
}

/** Leaves time for a lost packet, which the kernel sends again after a second. */
export const testTimeoutMs = 2_000;
const lookupTimeoutMs = 5_000;
const lookupsAtOnce = 8;
/** More add little, and a large installation has thousands of targets. */
const witnessesMax = 8;

export class OutsideHosts {
  readonly #ports: OutsidePorts;
  readonly #clock: Clock;
  readonly #onAnswer: () => void;
  readonly #places = new Map<string, Place>();
  #subnets: AddressList;
  #witnesses: Witness[] = [];

  /** `onAnswer` is called at once whenever a host outside answers a test. */
  constructor(ports: OutsidePorts, clock: Clock, onAnswer: () => void) {
    this.#ports = ports;
    this.#clock = clock;
    this.#onAnswer = onAnswer;
    this.#subnets = listOf(ports.subnets());
  }

  placeOf(host: string): Place {
    return this.#places.getOrInsertComputed(host, () => this.#place(host, isIP(host) ? [host] : []));
  }

  /** Whether the leader has ever reached anything outside by itself. */
  get hasWitness(): boolean {
    return this.#witnesses.some(({ hasAnswered }) => hasAnswered);
  }

  /** Whether this kind of test has ever got an answer. A leader that can connect may be unable to ping. */
  canTest({ port }: Probe): boolean {
    return this.#witnesses.some((each) => each.hasAnswered && (each.port === 'ping') === (port === 'ping'));
  }

  /** Forgets all other hosts, and resolves those without an address, or all with `renews`. */
  async resolve(hosts: ReadonlySet<string>, renews: boolean, signal: AbortSignal): Promise<void> {
    if (renews) this.#subnets = listOf(this.#ports.subnets());
    for (const host of this.#places.keys()) if (!hosts.has(host)) this.#places.delete(host);
    const due = hosts.values();
    const work = async () => {
      for (const host of due) {
        if (signal.aborted) return;
        const known = this.placeOf(host).addresses;
        if (!renews && known.length > 0) continue;
        const found = isIP(host)
          ? known
          : await this.#within(lookupTimeoutMs, (stop) => this.#ports.lookup(host, stop));
        this.#places.set(host, this.#place(host, found.length > 0 ? found : known));
      }
    };
    await Promise.all(Array.from({ length: lookupsAtOnce }, work));
  }

  /** Chooses the hosts to test, from as many networks as possible. Earlier candidates are preferred. */
  choose(candidates: readonly Candidate[]): void {
    const outside = candidates.filter(({ host }) => this.placeOf(host).isOutside);
    const byNetwork = Map.groupBy(
      outside,
      ({ host }) => this.placeOf(host).addresses.map(networkOf).sort()[0],
    );
    const spread = new Set([...byNetwork.values().map((same) => same[0]!), ...outside]);
    const before = this.#witnesses;
    this.#witnesses = [...spread].slice(0, witnessesMax).map(
      (each) =>
        before.find(
          ({ name, host, port }) => name === each.name && host === each.host && port === each.port,
        ) ?? {
          ...each,
          hasAnswered: false,
          failure: null,
        },
    );
  }

  /** Resolves when all chosen hosts have answered, or after `testTimeoutMs`. */
  async test(): Promise<void> {
    const sinceMs = this.#clock.nowMs();
    const testOne = async (witness: Witness) => {
      const state = await this.#within(testTimeoutMs, (signal) => this.#ask(witness, signal));
      witness.hasAnswered ||= state === 'answers';
      witness.failure = state === 'answers' ? null : { state, sinceMs: witness.failure?.sinceMs ?? sinceMs };
      if (state === 'answers') this.#onAnswer();
    };
    await Promise.all(this.#witnesses.map(testOne));
  }

  /** Returns the hosts that have begun to fail the test after `answeredMs`. The others failed by themselves. */
  signsAfter(answeredMs: number): Sign[] {
    return this.#witnesses.flatMap(({ name, host, hasAnswered, failure }) =>
      hasAnswered && failure !== null && failure.sinceMs > answeredMs
        ? { name, addresses: this.placeOf(host).addresses, state: failure.state }
        : [],
    );
  }

  /** Connects to the known addresses, so that a name server that fails does not look like a lost uplink. */
  async #ask({ host, port }: Probe, signal: AbortSignal): Promise<'answers' | 'silent' | 'unresolved'> {
    const lookup = isIP(host) ? Promise.resolve([host]) : this.#ports.lookup(host, signal);
    const known = this.placeOf(host);
    const { addresses, isOutside } = known.addresses.length > 0 ? known : this.#place(host, await lookup);
    const oneOfEachFamily = Map.groupBy(isOutside ? addresses : [], isIPv6).values();
    const { promise: answers, resolve } = Promise.withResolvers<boolean>();
    const attempts = oneOfEachFamily.map(async ([address]) => {
      if (await this.#ports.answers({ host: address!, port }, signal)) resolve(true);
    });
    void Promise.all(attempts).then(() => resolve(false));
    if (!(await answers)) return 'silent';
    return (await lookup).length > 0 ? 'answers' : 'unresolved';
  }

  #place(host: string, addresses: readonly string[]): Place {
    return { addresses, isOutside: isOutside(host, addresses, this.#subnets) };
  }

  async #within<Result>(timeoutMs: number, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const stop = new AbortController();
    const timer = this.#clock.after(timeoutMs, () => stop.abort());
    const result = await work(stop.signal);
    timer.cancel();
    stop.abort();
    return result;
  }
}
