/** The types of `Client.snapshot`. They have the main fields of Consul's catalog and health API. */

type Texts = Readonly<Record<string, string>>;

export interface SnapshotNode {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Texts | null;
  readonly Meta: Texts | null;
  /** As in the field `To` of `node.*` events, such as `alive` or `failed`. */
  readonly State: string;
  readonly Life: number;
  /** Left out if the node belongs to no site. */
  readonly Site?: string;
}

export interface SnapshotService {
  readonly Node: string;
  readonly Address: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[];
  readonly ServiceAddress: string;
  readonly ServicePort: number;
  readonly ServiceMeta: Texts;
}

export interface SnapshotCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Type: string;
  /** Consul's status: `passing`, `warning` or `critical`. */
  readonly Status: string;
  /** The status as in events, which can also be `pending`, `stale` or `maintenance`. */
  readonly RollcallStatus: string;
  readonly Notes: string;
  readonly Output: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[];
}

/** The response of `/v1/events/snapshot`. */
export interface SnapshotResponse {
  readonly Offset: number;
  readonly Log: string;
  readonly Nodes: readonly SnapshotNode[];
  readonly Services: readonly SnapshotService[];
  readonly Checks: readonly SnapshotCheck[];
}

/** The nodes, services and checks at one offset of the event log. */
export interface Snapshot extends SnapshotResponse {
  /** `Offset` and `Log` again. Pass `after` and `log` to `Client.events` to get every later change. */
  readonly after: number;
  readonly log: string;
}
