/**
 * Reads and writes the parts of a check's definition that the servers need. They are stored in the
 * `definition` of the check's catalog row, in the same form in which API clients can register them for
 * external nodes:
 *
 *     Definition: { Labels: { team: shop }, DependsOn: [{ Node: router-1 }], StartPeriodMs: 0, AffectsDiscovery: false }
 */
import { agentPrefix, isReservedCheckId } from './built-in-checks.ts';
import type { CheckRow } from './catalog.ts';
import { startPeriodDefaultMs } from './constants.ts';

type Row = Pick<CheckRow, 'definition'>;

/**
 * Something that a check depends on: a node, a service or another check. A service or check may be combined
 * with the
 * node on which it runs. Fields that are not used are ''.
 */
export interface Dependency {
  /**
   * Name of the node. If it is '', `check` refers to a check on the same node as the dependent check, and
   * `service` refers to all instances of the service.
   */
  readonly node: string;
  /** Name of the service. */
  readonly service: string;
  /** Check id. */
  readonly check: string;
}

export interface Labelled {
  readonly labels?: Readonly<Record<string, string>>;
  readonly dependsOn?: readonly Dependency[];
  readonly startPeriodMs?: number;
  readonly affectsDiscovery?: boolean;
  readonly cron?: object | null;
  readonly itemOf?: string;
}

const none = {};

/** Builds the `definition` field of the catalog row for one of an agent's own checks. */
export function withLabels({
  labels,
  dependsOn,
  startPeriodMs,
  affectsDiscovery,
  cron,
  itemOf,
}: Labelled): CheckRow['definition'] {
  return {
    ...(startPeriodMs !== undefined && { StartPeriodMs: startPeriodMs }),
    ...(affectsDiscovery === false && { AffectsDiscovery: false }),
    ...(cron && { Scheduled: true }),
    ...(itemOf !== undefined && { ItemOf: itemOf }),
    ...(labels !== undefined && { Labels: labels }),
    ...(dependsOn !== undefined && {
      DependsOn: dependsOn.map(({ node, service, check }) => ({
        ...(node !== '' && { Node: node }),
        ...(service !== '' && { Service: service }),
        ...(check !== '' && { Check: check }),
      })),
    }),
  };
}

export function labelsOf(row: Row | undefined): Readonly<Record<string, string>> {
  return row?.definition.Labels ?? none;
}

/**
 * Returns the unit, ports and Unix sockets of the program that a check stands for, from a label such as
 * `covers: nginx.service 80 443`. Returns [] for other checks.
 */
export function coveredBy(labels: Labelled['labels']): string[] {
  return labels?.covers?.match(/\S+/g) ?? [];
}

export function dependenciesOf(row: Row | undefined): readonly Dependency[] {
  const list = row?.definition.DependsOn ?? [];
  return list.map(({ Node = '', Service = '', Check = '' }) => ({
    node: Node,
    service: Service,
    check: Check,
  }));
}

/**
 * Whether a failure of this check affects service discovery. False for checks that are configured only to
 * notify, and for the built-in `_agent_` checks, which say nothing about the services on the host.
 */
export function affectsDiscovery({
  id = '',
  definition,
  isPrediction,
}: Partial<Pick<CheckRow, 'id' | 'definition' | 'isPrediction'>>): boolean {
  if (isPrediction) return false;
  return isReservedCheckId(id) ? !id.startsWith(agentPrefix) : definition?.AffectsDiscovery !== false;
}

/**
 * Returns the start period of a check in milliseconds: the time after registration or a reboot in which its
 * failures are not notified. Built-in checks have no start period, because they are only added when they
 * fail.
 */
export function startPeriodOf({ id, definition }: Pick<CheckRow, 'id' | 'definition'>): number {
  if (isReservedCheckId(id)) return 0;
  return definition.StartPeriodMs ?? startPeriodDefaultMs;
}
