/** What happens to a small fleet, in the words of its operator. All times are whole seconds. */

export type Status = 'passing' | 'warning' | 'critical';

export interface Route {
  /** Address of the receiver. */
  readonly to: string;
  /** A value is a name, a prefix with `*`, or `!` and a name. */
  readonly match: Readonly<Partial<Record<'severity' | 'kind' | 'node' | 'service' | 'check', string>>>;
  readonly delayS?: number;
  readonly repeatS?: number;
  readonly group?: { readonly by: string; readonly waitS: number; readonly intervalS: number };
  readonly escalation?: { readonly afterS: number; readonly to: string };
  readonly flapping?: false;
  /** Whole minutes within the first hour. */
  readonly hours?: { readonly fromS: number; readonly untilS: number };
}

export interface Configuration {
  /** A receiver that is renamed keeps its address. */
  readonly receivers: ReadonlyArray<{ readonly address: string; readonly name: string }>;
  readonly routes: readonly Route[];
}

export interface Check {
  /**
   * Also the id of its service instance. Those of a scheduler end in `#` and a number, which each deployment
   * changes.
   */
  readonly id: string;
  /** Name of the service; '' for a check of the node. */
  readonly service: string;
  readonly status: Status;
}

export type NodeAction =
  | ({ readonly kind: 'register' | 'status' | 'deregister' } & Check)
  /** `boot` starts the host, `start` only its agent. */
  | { readonly kind: 'boot' | 'start'; readonly checks: readonly Check[] }
  /** `retire` is `force-leave`, and `reap` the end of `reconnect_timeout`. */
  | { readonly kind: 'crash' | 'shutdown' | 'retire' | 'reap' }
  | { readonly kind: 'maintenance'; readonly isEnabled: boolean }
  /** `id` is '' for the node. */
  | { readonly kind: 'acknowledge'; readonly id: string };

export type ClusterAction =
  | { readonly kind: 'reload'; readonly configuration: Configuration }
  | { readonly kind: 'silence'; readonly target: string; readonly forS: number }
  /** `election`: there is no leader. `refuse`: the receivers answer with errors. */
  | { readonly kind: 'election' | 'refuse'; readonly forS: number };

export type NodeStep = NodeAction & { readonly node: string };
export type Step = (NodeStep | ClusterAction) & { readonly atS: number };

export interface History {
  readonly configuration: Configuration;
  /** In order. */
  readonly steps: readonly Step[];
}
