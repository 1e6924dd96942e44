/**
 * An agent `web` with the receivers `ops` and `boss`. Everything that a test does not set has its default.
 */
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { commandLevels } from '../../../proto/version.ts';
import { checkOf, serviceOf } from '../fsm-harness.ts';
import { CoreHarness } from './decide/decider-harness.ts';
import { Fleet, type HostRecord } from './fleet.ts';
import { webhook } from './receivers.ts';

export type Route = NonNullable<NotifySettings['routes']>[number];

/** Without routes, there is only `ops`. With them, the receivers get only what these routes select. */
export function settingsOf(...routes: Route[]): NotifySettings {
  return routes.length === 0
    ? { receivers: [webhook('ops')] }
    : { receivers: ['ops', 'boss'].map(webhook), routes: [...routes, { receiver: 'nobody' }] };
}

export class Scenario extends CoreHarness {
  /** Adds and changes other hosts, sites, targets, cron jobs and Kubernetes Nodes. */
  readonly fleet = new Fleet(this.fsm);

  /** The check `disk` is passing. */
  constructor(...routes: Route[]) {
    super(settingsOf(...routes));
    this.write({ kind: 'level.raise', level: commandLevels.supported });
    this.disk('passing');
  }

  /** The core sees it with the next `settle` or `pass`. */
  record(record: HostRecord, node = 'web'): void {
    this.fleet.record(node, record);
  }

  check(id: string, fields: Partial<OwnCheck>, node = 'web'): void {
    this.record({ kind: 'check.put', check: checkOf(id, fields) }, node);
  }

  /** Sets the status, then lets the seconds pass. */
  disk(status: OwnCheck['status'], seconds = 0, output = ''): void {
    this.check('disk', { status, output });
    this.seconds(seconds);
  }

  /** Registers an instance of `shop` as Nomad does, or changes the status of its check. */
  instance(id: string, status: OwnCheck['status'], node = 'web', fields: Partial<OwnService> = {}): void {
    this.record({ kind: 'service.put', service: serviceOf(id, { name: 'shop', ...fields }) }, node);
    this.check(`check-${id}`, { name: 'alive', serviceId: id, status }, node);
  }

  shutDown(node = 'web'): void {
    this.fleet.shutDown(node);
  }

  seconds(seconds: number): void {
    this.settle();
    this.pass(seconds * 1_000);
  }

  /** Lets time pass in which no leader notifies. */
  withoutLeader(seconds: number): void {
    this.fsm.clusterMs += seconds * 1_000;
    this.fsm.wallMs += seconds * 1_000;
  }

  /** What was sent since the last call. */
  titles(): string[] {
    return this.sent.splice(0).map((queued) => `${queued.receiver} ${this.render(queued).title}`);
  }
}
