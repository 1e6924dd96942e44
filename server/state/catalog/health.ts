/**
 * Decides the health of a node and its service instances: the status, since when it has been observed, and
 * what excuses it. Problems, the uptime, causes and the lists all ask `healthOn`, and `views` has the points in
 * which they differ on purpose.
 */
import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import { type CheckRow, isSite, type NodeRow } from '../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import { serfHealth, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import { consulStatus } from '../../../proto/schema/consul-status.ts';
import { type Excuse, excusesOf, type MaintenanceFacts } from './excuses.ts';

/** From best to worst. Only a client of Consul's catalog API can give a check the status `maintenance`. */
const checkStatuses = ['passing', 'pending', 'maintenance', 'warning', 'stale', 'critical'] as const;

/**
 * The statuses of a host that does not run. `shutdown` becomes `missing` when the host has not returned within
 * its `missing_after`. A host that has `left` is not expected back.
 */
export type StoppedStatus = 'failed' | 'shutdown' | 'missing' | 'left';
export type HealthStatus = (typeof checkStatuses)[number] | StoppedStatus;

/** What the state says about one node. `hostFactsOf` collects it. */
export interface HostFacts extends MaintenanceFacts {
  /** Undefined for a host that is expected back after its row was reaped. */
  readonly row: NodeRow | undefined;
  /** Set for a host that does not run. `sinceWallMs` is null if that time is unknown. */
  readonly stop?: { readonly status: StoppedStatus; readonly sinceWallMs: number | null } | undefined;
  /**
   * Returns the checks of an instance, or of the node itself for '', whose last change may have brought an
   * instance back into DNS.
   */
  readonly recoveredChecksOf?: (id: string) => readonly CheckRow[];
}

export interface View {
  /** The kinds of maintenance that count. */
  readonly excusedBy: ReadonlyArray<Excuse['kind']>;
  /** An instance is judged by its own checks alone. */
  readonly ignoresHostChecks?: true;
  /** Only the state of a node says whether it runs, even if a client of the catalog API writes `serfHealth`. */
  readonly ignoresSerfHealth?: true;
  /** The maintenance of a site no longer counts once the row of its host was reaped. */
  readonly ignoresSiteOfReaped?: true;
}

export const views = {
  /** The problem of a service counts what DNS returns. Planned maintenance only holds back its message. */
  problems: { excusedBy: ['mode', 'pause', 'modeWithoutService'] },
  /** An instance that is still missing when planned maintenance ends must already be a problem. */
  problemsWhenMissing: { excusedBy: ['modeAtShutdown'] },
  /** All hosts of a site may be shut down at once in its closing hours. */
  problemsWhenShutDown: { excusedBy: ['modeAtShutdown', 'site'] },
  uptime: { excusedBy: ['mode', 'pause', 'plan', 'site', 'modeWithoutService'], ignoresSerfHealth: true },
  /** The end of a site's maintenance does not reach a reaped host, whose uptime would stay in maintenance. */
  uptimeWhenAbsent: {
    excusedBy: ['modeAtShutdown', 'plan', 'site', 'modeWithoutService'],
    ignoresSiteOfReaped: true,
  },
  /** What a remote host has last reported, for the time in which only its link was down. */
  uptimeBehindLink: { excusedBy: ['mode', 'pause', 'modeWithoutService'], ignoresSerfHealth: true },
  /**
   * A pause says nothing about whether a parent works. A full disk must not hold back all that depends on the
   * services of its host.
   */
  causes: { excusedBy: ['mode', 'modeAtShutdown', 'plan', 'site'], ignoresHostChecks: true },
  lists: { excusedBy: ['mode', 'pause', 'modeAtShutdown', 'plan', 'site', 'modeWithoutService'] },
} as const satisfies Record<string, View>;

/** What the checks of one instance, or those of the node itself, have found. */
interface Findings {
  /** The checks that take an instance out of DNS, including that of maintenance mode. Sorted by id. */
  readonly blockers: CheckRow[];
  worst: CheckRow | undefined;
  /** Whether there are checks that are not passing, and all of them are pending. */
  isOnlyPending: boolean;
}

const noFindings: Findings = { blockers: [], worst: undefined, isOnlyPending: false };

/** Returns a function that gives the health of the instance with an id, or of the node itself for ''. */
export function healthOn(host: HostFacts, view: View): (id: string) => Health {
  // A host can have thousands of failing checks, and many callers need none of them.
  let all: ReadonlyMap<string, Findings> | undefined;
  const findingsOf = (id: string): Findings => {
    all ??= findingsById(host, view);
    return all.get(id) ?? noFindings;
  };
  const counts = ({ kind }: Excuse): boolean =>
    view.excusedBy.includes(kind) && !(kind === 'site' && view.ignoresSiteOfReaped && !host.row);
  // A host with an agent, or a site, is up while it runs, whatever its checks say.
  const isJudgedByChecks = host.row?.external === true && !isSite(host.row);
  return (id) => {
    const own = id !== '' || isJudgedByChecks ? findingsOf(id) : noFindings;
    const ofHost = id === '' || view.ignoresHostChecks ? noFindings : findingsOf('');
    return new Health(host, id, own, ofHost, excusesOf(host, id).filter(counts));
  };
}

export class Health {
  /** Empty if nothing excuses it. */
  readonly excuses: readonly Excuse[];
  readonly own: Readonly<Findings>;
  /** All instances of a host share this object. */
  readonly ofHost: Readonly<Findings>;
  readonly #host: HostFacts;
  readonly #id: string;

  constructor(host: HostFacts, id: string, own: Findings, ofHost: Findings, excuses: readonly Excuse[]) {
    this.#host = host;
    this.#id = id;
    this.own = own;
    this.ofHost = ofHost;
    this.excuses = excuses;
  }

  /** The status of a host that does not run, and otherwise that of the worst check. */
  get status(): HealthStatus {
    return (
      this.#host.stop?.status ?? checkStatuses[Math.max(rankOf(this.own.worst), rankOf(this.ofHost.worst))]!
    );
  }

  /** Whether a check keeps it out of DNS. A pending check does so unless `pending_status` says otherwise. */
  get isBlocked(): boolean {
    return this.own.blockers.length + this.ofHost.blockers.length > 0;
  }

  /**
   * Since when it has been out of DNS, or else in it, by the time at which that was observed. In Unix
   * milliseconds, or null if that is unknown.
   */
  get sinceWallMs(): number | null {
    const { stop, recoveredChecksOf } = this.#host;
    const changedWallMs = ({ lastChange }: CheckRow): number => Date.parse(lastChange);
    if (stop === undefined && !this.isBlocked) {
      const checks = [...new Set(['', this.#id])].flatMap((id) => recoveredChecksOf?.(id) ?? []);
      return checks.length === 0 ? null : checks.map(changedWallMs).reduce((a, b) => Math.max(a, b));
    }
    const timesWallMs = [...this.own.blockers, ...this.ofHost.blockers].map(changedWallMs);
    const firstWallMs = timesWallMs.reduce((a, b) => Math.min(a, b), stop?.sinceWallMs ?? Infinity);
    return Number.isFinite(firstWallMs) ? firstWallMs : null;
  }
}

/** Groups the checks by the id of their instance. Checks that only notify are left out. */
function findingsById({ row, notPassing }: HostFacts, view: View): Map<string, Findings> {
  const all = new Map<string, Findings>();
  const pendingStatus = row?.settings?.pendingStatus ?? 'critical';
  for (const check of notPassing.values()) {
    if (!affectsDiscovery(check) || (view.ignoresSerfHealth && check.id === serfHealth)) continue;
    const findings = all.getOrInsertComputed(check.serviceId, () => ({
      blockers: [],
      worst: undefined,
      isOnlyPending: true,
    }));
    if (consulStatus(check, pendingStatus) === 'critical') findings.blockers.push(check);
    if (check.status !== 'pending') findings.isOnlyPending = false;
    if (!isMode(check) && isWorse(check, findings.worst)) findings.worst = check;
  }
  for (const { blockers } of all.values()) blockers.sort((a, b) => (a.id < b.id ? -1 : 1));
  return all;
}

/** Whether a check stands for maintenance mode, and not for a failure. Without a service, its type decides. */
function isMode({ id, type }: CheckRow): boolean {
  return id === serviceMaintenancePrefix ? type === 'maintenance' : isMaintenanceId(id);
}

/** The id breaks a tie, because the order of the checks differs between servers. */
function isWorse(check: CheckRow, other: CheckRow | undefined): boolean {
  const difference = rankOf(check) - rankOf(other);
  return difference > 0 || (difference === 0 && other !== undefined && check.id < other.id);
}

/** As in DNS, a status that rollcall does not know counts as passing. */
function rankOf(check: CheckRow | undefined): number {
  return Math.max(0, (checkStatuses as readonly unknown[]).indexOf(check?.status));
}
