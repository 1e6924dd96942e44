/** Query parameters of `/v1/events…`. */
export type Query = ReadonlyArray<readonly [name: string, value: string]>;

/** Selects events that match all given properties. */
export interface EventSelection {
  /** Event kinds, such as `check.changed` or `node.*`. */
  readonly kinds?: readonly string[];
  readonly nodes?: readonly string[];
  /** Sites, each with all that belongs to it. */
  readonly sites?: readonly string[];
  /** Ids or names of services. */
  readonly services?: readonly string[];
  readonly checks?: readonly string[];
  /** New status of a check, or new state of a node. */
  readonly statuses?: readonly string[];
  /** Tags that the service had at the event. */
  readonly tags?: readonly string[];
  /** Labels that the check had at the event, such as `team=shop`. */
  readonly labels?: readonly string[];
  /** A filter expression, such as `Node matches "^web-" and To == "critical"`. */
  readonly filter?: string;
}

export const selectionOptions = 'kinds nodes sites services checks statuses tags labels filter'.split(' ');

export function selectionQuery(selection: EventSelection): Query {
  const { kinds, nodes, sites, services, checks, statuses, tags, labels, filter } = selection;
  const lists = {
    kind: kinds,
    node: nodes,
    site: sites,
    service: services,
    check: checks,
    status: statuses,
    tag: tags,
    label: labels,
    filter,
  };
  return Object.entries(lists).flatMap(([name, values = []]) =>
    [values].flat().map((value) => {
      // YAML files give labels as a map, which would be sent as "[object Object]".
      if (typeof value === 'object')
        throw new TypeError(`A filter by ${name} needs a list of texts, as in labels: ['team=shop'].`);
      return [name, value] as const;
    }),
  );
}
