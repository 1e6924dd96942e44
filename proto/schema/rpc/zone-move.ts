/** A change of the cluster's time zone, and what follows it: the number, and the first 100 names. */
export interface ZoneMove {
  readonly from: string;
  readonly count: number;
  readonly names: readonly string[];
}
