/** What really happened, from the faults that the test has made. Times are milliseconds since 1970. */
import { hosts, servers } from './cluster.ts';

/** A decision that began during a fault may be written this long after its end. */
const decisionMs = 5_000;

export class Truth {
  /** Changes of the check of the service `web`. */
  readonly checkChanges: { readonly host: string; readonly status: string; readonly atMs: number }[] = [];
  /** Times in which a host did not run, or could not exchange messages with a majority of the servers. */
  readonly #absences: { readonly host: string; readonly fromMs: number; untilMs: number }[] = [];
  readonly #stopped = new Set<string>();
  readonly #cutLinks = new Set<string>();

  setRunning(host: string, isRunning: boolean, nowMs: number): void {
    if (isRunning) this.#stopped.delete(host);
    else this.#stopped.add(host);
    this.#update(nowMs);
  }

  /** No packets pass in at least one direction. */
  cut(from: readonly string[], to: readonly string[], nowMs: number): void {
    for (const a of from) for (const b of to) if (a !== b) this.#cutLinks.add(`${a} ${b}`).add(`${b} ${a}`);
    this.#update(nowMs);
  }

  repair(nowMs: number): void {
    this.#cutLinks.clear();
    this.#update(nowMs);
  }

  mayBeFailed(host: string, atMs: number): boolean {
    return this.#absences.some(
      (it) => it.host === host && it.fromMs <= atMs && atMs <= it.untilMs + decisionMs,
    );
  }

  wasEverAbsent(host: string): boolean {
    return this.#absences.some((it) => it.host === host);
  }

  wasAlwaysHealthy(host: string): boolean {
    return !this.wasEverAbsent(host) && !this.checkChanges.some((it) => it.host === host);
  }

  #update(nowMs: number): void {
    for (const host of hosts) {
      // Stopped servers count as reachable: a lost quorum is no reason to log other hosts as failed.
      const reachable = servers.filter((server) => !this.#cutLinks.has(`${host} ${server}`));
      const isAbsent = this.#stopped.has(host) || reachable.length * 2 < servers.length;
      const open = this.#absences.find((it) => it.host === host && it.untilMs === Infinity);
      if (isAbsent && open === undefined) this.#absences.push({ host, fromMs: nowMs, untilMs: Infinity });
      if (!isAbsent && open !== undefined) open.untilMs = nowMs;
    }
  }
}
