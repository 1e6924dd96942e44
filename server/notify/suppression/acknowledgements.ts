/** Acknowledgements: an acknowledged failure is not repeated or escalated. */

/** What was acknowledged: an incident, or a check of a node (the node itself if `check` is ''). */
export interface AckTarget {
  /** '' for a check or node. */
  readonly incident: string;
  readonly node: string;
  readonly check: string;
}

export interface Acknowledgement extends AckTarget {
  readonly by: string;
  /** Unix milliseconds. */
  readonly atMs: number;
  /** Last offset of the event log at that time. A later failure is a new one, and is notified. */
  readonly offset: number;
}

/** Key in `State.acknowledgements`. */
export function ackKey({ incident, node, check }: AckTarget): string {
  return incident === '' ? JSON.stringify([node, check]) : incident;
}
