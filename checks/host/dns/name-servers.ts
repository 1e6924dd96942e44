/**
 * Queries name servers. As in glibc, the next server is queried when a server fails or does not respond, and
 * the answer of an earlier server has priority. Unlike glibc, this module sends the next query after one
 * second instead of five, and accepts late answers.
 * Each query has a c-ares resolver to itself, with a single server. A shared resolver would shorten its timeout
 * to a few times the latency that it has measured, and would ignore the answer to a query that it has already
 * repeated. With several servers, c-ares would not ask the next one after a SERVFAIL.
 */

import dns from 'node:dns';
import { open } from 'node:fs/promises';
import { formatAddress } from '../../../proto/parse/address.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { findOpenFileError } from '../../open-file-limits.ts';
import { type Attempt, firstSuccess } from '../network/first-success.ts';
import { unchangedMs } from './resolver-files.ts';

/** The answer of a name server. */
export interface Answer<Found> {
  readonly found: readonly Found[];
  /** Why nothing was found: the name does not exist, or has no records of this type. */
  readonly missing: 'ENOTFOUND' | 'ENODATA';
  readonly server: Endpoint;
}

export type Query<Found> = (resolver: dns.promises.Resolver, name: string) => Promise<readonly Found[]>;

/** A lookup has failed. The message starts with `lookup NAME`. */
export class LookupError extends NetworkError {}

const clock = hostClock({ keepAlive: true });
const nextQueryMs = 1_000;
const queriesPerServer = 5;
/** Timeout for c-ares. It is practically infinite, so that only the check's own timeout applies. */
const resolverTimeoutMs = 2 ** 31 - 1;

/**
 * Queries a list of name servers during one lookup, which may try several names, and remembers which servers
 * do not respond.
 */
export class NameServers {
  readonly #servers: readonly Endpoint[];
  readonly #timeoutMs: number;
  /** Servers that do not respond, with the reason. They are not queried again. */
  readonly #unavailable = new Map<Endpoint, string>();

  /**
   * `timeoutMs` is how long to wait for the answer of an earlier server in the list before accepting "no such
   * host" from a later server.
   */
  constructor(servers: readonly Endpoint[], timeoutMs: number) {
    this.#servers = servers;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Queries the servers for one name. If no server answers, rejects with a LookupError that lists each server
   * with its failure.
   */
  async query<Found>(name: string, query: Query<Found>, signal: LightAbortSignal): Promise<Answer<Found>> {
    const startedAtMs = performance.now();
    const failures = new Map(this.#unavailable);
    const queryServer =
      (server: Endpoint): Attempt<Answer<Found>> =>
      async (stop) => {
        if (failures.has(server)) throw new Error(failures.get(server));
        try {
          const answer = await queryOnce(server, name, query, stop);
          if (answer.found.length === 0) {
            await this.#waitForEarlier(
              server,
              failures,
              this.#timeoutMs - (performance.now() - startedAtMs),
              stop,
            );
          }
          return answer;
        } catch (error) {
          const { code = '', message } = error as NodeJS.ErrnoException;
          const text = failureTexts[code] ?? message;
          if (!stop.aborted) failures.set(server, text);
          if (code === 'ECONNREFUSED') this.#unavailable.set(server, text);
          throw error;
        }
      };
    const attempts = Array.from({ length: queriesPerServer }, () => this.#servers.map(queryServer)).flat();
    try {
      return await firstSuccess(attempts, nextQueryMs, signal);
    } catch (error) {
      if (signal.aborted && (signal.reason as NetworkError).code !== 'ETIMEDOUT') throw signal.reason;
      const openFileError =
        error instanceof AggregateError ? error.errors.find(findOpenFileError) : undefined;
      if (openFileError !== undefined) throw openFileError;
      const reasons = this.#servers.map(
        (server) => `on ${formatAddress(server)}: ${failures.get(server) ?? noResponse}`,
      );
      // Treat the failure as a fault of this host only if all its name servers refused the query. A timeout
      // or SERVFAIL can instead be caused by the servers of the domain that is being checked.
      const refusals = [failureTexts.ECONNREFUSED, failureTexts.EREFUSED];
      throw new LookupError(
        signal.aborted ? 'ETIMEDOUT' : 'EAI_AGAIN',
        `lookup ${name} ${reasons.join('; ')}`,
        this.#servers.every((server) => refusals.includes(failures.get(server))),
      );
    }
  }

  /**
   * Delays a negative answer of `server` while servers listed before it in resolv.conf may still respond.
   * Those servers have priority, and may know names that `server` does not know.
   */
  async #waitForEarlier(
    server: Endpoint,
    failures: ReadonlyMap<Endpoint, string>,
    waitMs: number,
    signal: LightAbortSignal,
  ): Promise<void> {
    const earlier = this.#servers.slice(0, this.#servers.indexOf(server));
    const pending = earlier.filter((other) => !failures.has(other));
    if (pending.length === 0) return;
    await sleep(clock, Math.max(0, waitMs), signal);
    if (!signal.aborted) for (const other of pending) this.#unavailable.set(other, noResponse);
  }
}

const noResponse = 'i/o timeout';

const failureTexts: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ESERVFAIL: 'server misbehaving',
  EREFUSED: 'the server refused the query',
  ENOTIMP: 'the server does not support this query',
  EFORMERR: 'the server could not parse the query',
  EBADRESP: 'invalid response',
};

/**
 * Whether the error code is a negative answer ("no such name" or "no records") rather than a failure of the
 * server.
 */
export function isNegative(code: string): boolean {
  return code === 'ENOTFOUND' || code === 'ENODATA' || code === 'EBADNAME';
}

/**
 * Resolvers that no query uses. They are used again, because each holds memory outside the heap until a full
 * garbage collection. An idle resolver has no server, so that c-ares forgets the latency and the answers.
 */
const idleResolvers: Array<{ resolver: dns.promises.Resolver; createdAtMs: number }> = [];
const idleResolversMax = 64;

function takeResolver() {
  const idle = idleResolvers.pop();
  // c-ares reads options of resolv.conf, such as `use-vc`, only when a resolver is created.
  if (idle !== undefined && performance.now() - idle.createdAtMs < unchangedMs) return idle;
  const resolver = new dns.promises.Resolver({ timeout: resolverTimeoutMs, tries: 1 });
  return { resolver, createdAtMs: performance.now() };
}

async function queryOnce<Found>(
  server: Endpoint,
  name: string,
  query: Query<Found>,
  signal: LightAbortSignal,
): Promise<Answer<Found>> {
  const { resolver, createdAtMs } = takeResolver();
  resolver.setServers([formatAddress(server)]);
  const cancel = () => resolver.cancel();
  signal.addEventListener('abort', cancel, { once: true });
  try {
    return { found: await query(resolver, name), missing: 'ENODATA', server };
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    // c-ares also reports ECONNREFUSED when the process is out of file descriptors. In that case, opening a
    // file throws the real error.
    if (code === 'ECONNREFUSED') await (await open('/dev/null')).close();
    if (!isNegative(code)) throw error;
    return { found: [], missing: code === 'ENODATA' ? code : 'ENOTFOUND', server };
  } finally {
    signal.removeEventListener('abort', cancel);
    resolver.cancel();
    resolver.setServers([]);
    if (idleResolvers.length < idleResolversMax) idleResolvers.push({ resolver, createdAtMs });
  }
}
