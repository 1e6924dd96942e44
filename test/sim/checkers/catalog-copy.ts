/**
 * A subscriber's copy of the catalog. It does only what "Keep a copy of the catalog" in docs/reference/events.md
 * says, and so imports nothing but types from the product.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';

type Labels = Readonly<Record<string, string>>;

/** The keys of `/v1/events/snapshot` that events keep up to date. */
export interface Snapshot {
  readonly Offset: number;
  readonly Nodes: ReadonlyArray<{ Node: string; State: string; Site?: string | undefined }>;
  readonly Services: ReadonlyArray<{
    Node: string;
    ServiceID: string;
    ServiceName: string;
    ServiceTags: readonly string[];
  }>;
  readonly Checks: ReadonlyArray<{
    Node: string;
    CheckID: string;
    ServiceID: string;
    ServiceName: string;
    ServiceTags: readonly string[];
    RollcallStatus: string;
    Definition: { Labels?: Labels | undefined };
  }>;
}

/** A node, service or check, with the fields of the events about it. */
export interface Row {
  readonly sort: 'node' | 'service' | 'check';
  readonly Node: string;
  readonly Service: string;
  readonly ServiceName: string;
  readonly Check: string;
  readonly To: string;
  readonly Site: string;
  readonly Tags: readonly string[];
  readonly Labels: Labels;
}

const empty = { Service: '', ServiceName: '', Check: '', To: '', Site: '', Tags: [], Labels: {} };

export function rowsOf({ Nodes, Services, Checks }: Snapshot): Row[] {
  return [
    ...Nodes.map(({ Node, State, Site = '' }): Row => ({ ...empty, sort: 'node', Node, To: State, Site })),
    ...Services.map(
      ({ Node, ServiceID: Service, ServiceName, ServiceTags: Tags }): Row => ({
        ...empty,
        ...{ sort: 'service', Node, Service, ServiceName, Tags },
      }),
    ),
    ...Checks.filter(({ CheckID }) => CheckID !== 'serfHealth').map(
      ({ Node, CheckID: Check, ServiceID: Service, ServiceName, ServiceTags: Tags, ...check }): Row => ({
        ...empty,
        ...{ sort: 'check', Node, Service, ServiceName, Check, Tags },
        To: check.RollcallStatus,
        Labels: check.Definition.Labels ?? {},
      }),
    ),
  ];
}

const sortOfKind = new Map(
  Object.entries({
    node: 'node.joined node.failed node.recovered node.left node.updated node.reaped',
    service: 'service.registered service.updated service.deregistered',
    check: 'check.added check.changed check.updated check.removed maintenance.started maintenance.ended',
  }).flatMap(([sort, kinds]) => kinds.split(' ').map((kind) => [kind, sort as Row['sort']] as const)),
);
const removals = ['node.reaped', 'service.deregistered', 'check.removed', 'maintenance.ended'];

function keyOf({ sort, Node, Service, Check }: Pick<Row, 'sort' | 'Node' | 'Service' | 'Check'>): string {
  return { node: `node ${Node}`, service: `service ${Node}/${Service}`, check: `check ${Node}/${Check}` }[
    sort
  ];
}

function textOf({ sort, Service, ServiceName, To, Site, Tags, Labels }: Row): string {
  const details = sort === 'node' ? [Site] : [Service, ServiceName, Tags, Object.entries(Labels).sort()];
  return `${To} ${JSON.stringify(details)}`.trim();
}

/** Describes the first difference between two sets of rows, or returns ''. */
export function rowDifference(found: Iterable<Row>, expected: Iterable<Row>): string {
  const [has, wants] = [found, expected].map(
    (rows) => new Map([...rows].map((row) => [keyOf(row), textOf(row)])),
  );
  const key = [...has!.keys(), ...wants!.keys()].find((each) => has!.get(each) !== wants!.get(each));
  return key === undefined
    ? ''
    : `${key} is ${has!.get(key) ?? 'missing'}, and should be ${wants!.get(key) ?? 'gone'}`;
}

export class CatalogCopy {
  readonly #rows: Map<string, Row>;
  readonly #hasServices: boolean;
  #fault = '';

  /** `hasServices`: the filter selects the service of each check that it selects. */
  constructor(snapshot: Snapshot, hasServices: boolean) {
    this.#rows = new Map(rowsOf(snapshot).map((row) => [keyOf(row), row]));
    this.#hasServices = hasServices;
  }

  apply({ Offset, Kind, Node, Service, ServiceName, Check, To, Scope, Unlisted }: HealthEvent): void {
    const sort = sortOfKind.get(Kind);
    if (sort === undefined || (sort === 'check' && Check === '')) return;
    const row = { ...empty, sort, Node, Service, ServiceName, Check, To, ...Scope } as Row;
    if (Unlisted || removals.includes(Kind)) {
      this.#rows.delete(keyOf(row));
      return;
    }
    this.#rows.set(keyOf(row), row);
    const needsService = this.#hasServices && Kind.startsWith('check.') && Service !== '';
    if (needsService && !this.#rows.has(keyOf({ ...row, sort: 'service' })))
      this.#fault ||= `${keyOf(row)} comes before its service, in event ${Offset}`;
  }

  /** Describes the first event in a wrong order, or the first difference from a later snapshot; else ''. */
  difference(later: Snapshot): string {
    return this.#fault || rowDifference(this.#rows.values(), rowsOf(later));
  }
}
