/** A metric with its values, before it is formatted as Prometheus text or as Consul's JSON. */
export interface Metric {
  /** Name of the metric. As Prometheus recommends, it uses base units, and a counter ends in `_total`. */
  readonly name: string;
  readonly help: string;
  readonly type: 'gauge' | 'counter';
  readonly values: readonly MetricValue[];
}

export interface MetricValue {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export function gauge(name: string, help: string, values: number | readonly MetricValue[]): Metric {
  return metric('gauge', name, help, values);
}

export function counter(name: string, help: string, values: number | readonly MetricValue[]): Metric {
  return metric('counter', name, help, values);
}

function metric(
  type: Metric['type'],
  name: string,
  help: string,
  values: number | readonly MetricValue[],
): Metric {
  return { type, name, help, values: typeof values === 'number' ? [{ labels: {}, value: values }] : values };
}

/** Joins the metrics that have the same name, because Prometheus' format allows each name only once. */
export function joinedByName(metrics: readonly Metric[]): Metric[] {
  const groups = Map.groupBy(metrics, ({ name }) => name).values();
  // A metric that stays the same object keeps its cached text.
  return Array.from(groups, ([first, ...others]) =>
    others.length === 0
      ? first!
      : { ...first!, values: first!.values.concat(...others.map(({ values }) => values)) },
  );
}

/**
 * Returns one value per state in `keys`: 1 for the `current` state and 0 for the rest. That way no series
 * disappears when the state changes.
 */
export function stateSet(
  labels: Readonly<Record<string, string>>,
  label: string,
  keys: readonly string[],
  current: string,
): MetricValue[] {
  return keys.map((key) => ({ labels: { ...labels, [label]: key }, value: key === current ? 1 : 0 }));
}

/** Counts how often each state occurs in `found`. A state that is not in `keys` counts as `other`. */
export function countByState(label: string, keys: readonly string[], found: Iterable<string>): MetricValue[] {
  return sumByState(
    label,
    keys,
    Array.from(found, (state) => [state, 1]),
  );
}

/**
 * Adds up `[state, count]` pairs into one value per state. A state that is not in `keys` counts as `other`.
 */
export function sumByState(
  label: string,
  keys: readonly string[],
  found: ReadonlyArray<readonly [state: string, count: number]>,
): MetricValue[] {
  const counts = new Map(keys.map((key) => [key, 0]));
  for (const [state, count] of found) {
    const key = keys.includes(state) ? state : 'other';
    counts.set(key, (counts.get(key) ?? 0) + count);
  }
  return [...counts].map(([key, value]) => ({ labels: { [label]: key }, value }));
}
