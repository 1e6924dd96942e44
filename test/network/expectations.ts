/**
 * Waits for what a person must be told, and prints how long it took. Everything is due two minutes after the
 * last fault, as in docs/reference/failure-modes.md. With Consul, only the catalog and DNS are observed.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Cluster, clients, hosts, servers } from './cluster.ts';
import type { Faults } from './faults.ts';
import type { Observer } from './observer.ts';
import { heartbeatIntervalMs, type Notification, type Receivers } from './receivers.ts';
import type { Report } from './report.ts';
import { isNodeAlert, type LoggedEvent, openIncidents, webCheck } from './rules.ts';
import type { Truth } from './truth.ts';

const dueMs = 120_000;
/** For DNS, which programs use without waiting for a person. */
const dnsDueMs = 45_000;

interface Context {
  readonly cluster: Cluster;
  readonly faults: Faults;
  readonly observer: Observer;
  readonly receivers: Receivers;
  readonly report: Report;
  readonly truth: Truth;
}

type Condition = () => boolean | Promise<boolean>;

export class Expectations {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  /** In the catalog, in DNS, at the webhook, as a problem, and with evidence in the event log. */
  async nodeFailed(host: string): Promise<void> {
    const { observer } = this.#context;
    await this.#until(
      `${host} is failed in the catalog`,
      () => observer.status(host, 'serfHealth') === 'critical',
    );
    await Promise.all([
      this.notInDns(host, dueMs),
      this.#notified(`${host} failed`, (it) =>
        it.Alerts.some((alert) => alert.Node === host && isNodeAlert(alert)),
      ),
      this.#problemOpened(`${host} failed`, (it) => it.Node === host && isNodeAlert(it)),
      this.#untilRollcall(`the failure of ${host} has evidence`, async () => {
        const events = await this.#currentEvents();
        const failed = events.findLast(({ Kind, Node }) => Kind === 'node.failed' && Node === host);
        return events.some((it) => (it === failed || it.Ref === failed?.Offset) && it.Evidence !== null);
      }),
    ]);
  }

  /** In the catalog, in DNS, at the webhook and as a problem. */
  async serviceFailed(host: string): Promise<void> {
    const { observer } = this.#context;
    await Promise.all([
      this.#until(
        `the service on ${host} is critical in the catalog`,
        () => observer.status(host, webCheck) === 'critical',
      ),
      this.notInDns(host),
      this.#notified(`the service on ${host} failed`, (it) =>
        it.Alerts.some(({ Node, Check }) => Node === host && Check === webCheck),
      ),
      this.#problemOpened(`the service on ${host} failed`, (it) => it.Node === host && it.Check === webCheck),
    ]);
  }

  /** In the answers of all client agents that were never cut off or stopped. */
  async notInDns(host: string, withinMs = dnsDueMs): Promise<void> {
    if (!clients.includes(host)) return;
    const { observer, truth } = this.#context;
    const isLeftOut = (client: string) =>
      truth.wasEverAbsent(client) || observer.dns.get(client)?.includes(host) === false;
    await this.#until(`DNS leaves out ${host}`, () => clients.every(isLeftOut), withinMs);
  }

  /** A notification whose kind, title and text together match the pattern. */
  notification(pattern: RegExp, receiver = 'pager'): Promise<void> {
    return this.#notified(
      `${pattern}`,
      ({ Kind, Title, Text }) => pattern.test(`${Kind} ${Title} ${Text}`),
      receiver,
    );
  }

  /** A check of some host has a warning with this output. */
  warning(pattern: RegExp): Promise<void> {
    const { observer } = this.#context;
    return this.#untilRollcall(`a warning ${pattern}`, () =>
      observer.checks.some(({ Status, Output }) => Status === 'warning' && pattern.test(Output)),
    );
  }

  heartbeatStops(): Promise<void> {
    const { receivers } = this.#context;
    const quietMs = 4 * heartbeatIntervalMs;
    const hasStopped = () => Date.now() - receivers.lastHeartbeatMs > quietMs;
    return this.#untilRollcall(`no heartbeat for ${quietMs / 1_000} s`, hasStopped, dueMs + quietMs);
  }

  /** Prints the output of a command, which must match the pattern. */
  async output(host: string, command: string, pattern: RegExp): Promise<void> {
    const { cluster, report } = this.#context;
    if (cluster.product === 'consul') return;
    const output = await cluster.host(host).run(...command.split(' '));
    report.log(`${host}$ rollcall ${command}\n${output}`);
    if (!pattern.test(output)) report.problem(`the output of "${command}" does not match ${pattern}`);
  }

  /** After all faults were repaired. */
  async recovered(): Promise<void> {
    const { observer, receivers, faults } = this.#context;
    await this.#until(
      'all checks pass, and DNS has all instances',
      () =>
        hosts.every((host) => observer.status(host, 'serfHealth') === 'passing') &&
        // The warning about a damaged file stays for an hour.
        observer.checks.every(({ CheckID, Status }) => Status === 'passing' || CheckID === '_agent_data') &&
        clients.every((host) => observer.dns.get(host)?.length === clients.length),
    );
    await this.#untilRollcall('a heartbeat', () => receivers.lastHeartbeatMs > faults.lastMs);
    await this.#untilRollcall(
      'all incidents are resolved',
      () => openIncidents(receivers.notifications).length === 0,
    );
    await this.#untilRollcall('all servers have the same events', async () => {
      const logs = await Promise.all(servers.map((server) => this.events(server)));
      return new Set(logs.map((log) => JSON.stringify(log))).size === 1;
    });
  }

  events(server: string): Promise<LoggedEvent[]> {
    return this.#context.cluster.get(server, '/v1/events?after=0&limit=1000');
  }

  /** The log of a server that was never stopped or cut off. */
  #currentEvents(): Promise<LoggedEvent[]> {
    return this.events(servers.find((server) => !this.#context.truth.wasEverAbsent(server)) ?? 's1');
  }

  #problemOpened(what: string, matches: (event: LoggedEvent) => boolean): Promise<void> {
    return this.#untilRollcall(`a subscriber to problem.* is told: ${what}`, async () =>
      (await this.#currentEvents()).some((it) => it.Kind === 'problem.opened' && matches(it)),
    );
  }

  #notified(
    what: string,
    matches: (notification: Notification) => boolean,
    receiver = 'pager',
  ): Promise<void> {
    const { notifications } = this.#context.receivers;
    return this.#untilRollcall(`${receiver} is told: ${what}`, () =>
      notifications.some((it) => it.Receiver === receiver && matches(it)),
    );
  }

  async #untilRollcall(what: string, condition: Condition, withinMs = dueMs): Promise<void> {
    if (this.#context.cluster.product === 'rollcall') await this.#until(what, condition, withinMs);
  }

  async #until(what: string, condition: Condition, withinMs = dueMs): Promise<void> {
    const { faults, report } = this.#context;
    const sinceMs = faults.lastMs;
    while (!(await Promise.resolve(condition()).catch(() => false))) {
      if (Date.now() - sinceMs > withinMs) return report.problem(`not within ${withinMs / 1_000} s: ${what}`);
      await pause(500);
    }
    report.log(`OK after ${Math.round((Date.now() - sinceMs) / 1_000)} s: ${what}`);
  }
}
