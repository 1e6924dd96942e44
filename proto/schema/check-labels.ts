/**
 * What the servers need of the definition of a check. Its catalog row has them in `definition`, as API clients may register them for external nodes:
 *
 *     Definition: { Labels: { team: shop }, DependsOn: [{ Node: router-1 }], StartPeriodMs: 0, AffectsDiscovery: false }
 */
import { agentPrefix, isReservedCheckId } from './built-in-checks.ts';
import type { CheckRow } from './catalog.ts';
import { startPeriodDefaultMs } from './constants.ts';

type Row = Pick<CheckRow, 'definition'>;

/** A node, a service, a check, or one of these on a certain node. Unused names are ''. */
export interface Dependency {
  /** '' with a check: the node of the dependent check. '' with a service: all its instances. */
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
}

const none = {};

/** The `definition` of an agent's own check. */
export function withLabels({
  labels,
  dependsOn,
  startPeriodMs,
  affectsDiscovery,
  cron,
}: Labelled): CheckRow['definition'] {
  return {
    ...(startPeriodMs !== undefined && { StartPeriodMs: startPeriodMs }),
    ...(affectsDiscovery === false && { AffectsDiscovery: false }),
    ...(cron && { Scheduled: true }),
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

export function dependenciesOf(row: Row | undefined): readonly Dependency[] {
  const list = row?.definition.DependsOn ?? [];
  return list.map(({ Node = '', Service = '', Check = '' }) => ({
    node: Node,
    service: Service,
    check: Check,
  }));
}

/** False for a check that only notifies. The built-in checks of an agent say nothing about the services of its host. */
export function affectsDiscovery({
  id = '',
  definition,
}: Partial<Pick<CheckRow, 'id' | 'definition'>>): boolean {
  return isReservedCheckId(id) ? !id.startsWith(agentPrefix) : definition?.AffectsDiscovery !== false;
}

/** In milliseconds. Built-in checks have none, because they are added when they fail. */
export function startPeriodOf({ id, definition }: Pick<CheckRow, 'id' | 'definition'>): number {
  if (isReservedCheckId(id)) return 0;
  return definition.StartPeriodMs ?? startPeriodDefaultMs;
}
