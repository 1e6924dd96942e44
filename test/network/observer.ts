/**
 * Polls the catalog and DNS each second, prints the changes, and compares them with the truth. The same for
 * both products.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Cluster, clients, except, type HealthCheck, servers } from './cluster.ts';
import type { Report } from './report.ts';
import type { Truth } from './truth.ts';

export class Observer {
  /** From the server with the highest index. */
  checks: readonly HealthCheck[] = [];
  /** The last DNS answer of each client agent; null after an error. */
  readonly dns = new Map<string, readonly string[] | null>(clients.map((host) => [host, clients]));
  readonly #cluster: Cluster;
  readonly #truth: Truth;
  readonly #report: Report;
  #index = 0;

  constructor(cluster: Cluster, truth: Truth, report: Report) {
    this.#cluster = cluster;
    this.#truth = truth;
    this.#report = report;
  }

  /** Polls until the process ends. */
  start(): void {
    const poll = async (read: () => Promise<void>) => {
      // Stopped agents do not answer.
      for (;;) await Promise.all([read().catch(() => {}), pause(1_000)]);
    };
    for (const server of servers) void poll(() => this.#readCatalog(server));
    for (const client of clients) void poll(() => this.#readDns(client));
  }

  status(host: string, check: string): string | undefined {
    return this.checks.find(({ Node, CheckID }) => Node === host && CheckID === check)?.Status;
  }

  async #requireAbsence(host: string): Promise<void> {
    // An agent announces a fatal error before it exits, so the catalog can know that before the test does.
    await pause(2_000);
    if (!this.#truth.wasEverAbsent(host))
      this.#report.problem(`the catalog has the healthy host ${host} as failed`);
  }

  async #readCatalog(server: string): Promise<void> {
    const response = await this.#cluster.request(server, '/v1/health/state/any?stale');
    const rows = (await response.json()) as HealthCheck[];
    const checks = rows.map((row) => ({ ...row, Status: row.RollcallStatus || row.Status }));
    const index = Number(response.headers.get('X-Consul-Index'));
    if (index <= this.#index) return;
    for (const { Node, CheckID, Status, Output } of checks) {
      if (Status === (this.status(Node, CheckID) ?? 'passing')) continue;
      this.#report.log(`catalog: ${Node} ${CheckID} is ${Status}: ${Output.slice(0, 400)}`);
      if (CheckID === 'serfHealth' && Status === 'critical') void this.#requireAbsence(Node);
    }
    this.#index = index;
    this.checks = checks;
  }

  async #readDns(client: string): Promise<void> {
    const answer = await this.#cluster.resolve(client);
    const before = this.dns.get(client) ?? null;
    this.dns.set(client, answer);
    if (this.#truth.wasEverAbsent(client)) return;
    if (describe(answer) !== describe(before)) this.#report.log(`DNS of ${client}: ${describe(answer)}`);
    for (const host of except(clients, ...(answer ?? clients))) {
      if (this.#truth.wasAlwaysHealthy(host)) this.#report.problem(`DNS leaves out the healthy host ${host}`);
    }
  }
}

function describe(answer: readonly string[] | null): string {
  if (answer === null) return 'no answer';
  return answer.length === clients.length ? 'all' : `without ${except(clients, ...answer).join(' ')}`;
}
