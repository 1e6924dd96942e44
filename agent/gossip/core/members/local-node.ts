/** This node as other members know it: name, address, tags and incarnation. */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Alive, Ping } from '../../../../proto/gossip/messages.ts';
import { encodeTags } from '../../../../proto/gossip/serf/tags.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import { textToIp } from './addresses.ts';
import type { LocalNodeStatus } from './merge-rules.ts';
import type { MemberRecord, MemberRecords } from './node-records.ts';

/**
 * The protocol versions that this agent announces: minimum, maximum and current version for memberlist, then
 * the same for Serf. A narrower range would make other members reject each other's push/pulls.
 */
export const localProtocolVersions = Uint8Array.of(1, 5, 2, 2, 5, 5);

/** Encodes tags as the meta field of an alive message. Throws BAD_REQUEST when they are too long. */
export function encodeMeta(tags: Readonly<Record<string, string>>): Uint8Array {
  if ('' in tags) throw new ExpectedError('BAD_REQUEST', 'a tag must have a name');
  return encodeTags(new Map(Object.entries(tags)));
}

export class LocalNode {
  readonly name: string;
  readonly #records: MemberRecords;
  readonly #addr: Uint8Array;
  readonly #port: number;
  #record: MemberRecord;
  /** This node's incarnation; 0 before its first announcement. */
  incarnation = 0;
  status: LocalNodeStatus = 'present';

  constructor(options: { name: string; advertise: Endpoint; meta: Uint8Array; records: MemberRecords }) {
    this.name = options.name;
    this.#records = options.records;
    this.#addr = textToIp(options.advertise.host);
    this.#port = options.advertise.port;
    this.#record = this.#intern(options.meta);
  }

  get number(): number {
    return this.#record.number;
  }

  get record(): MemberRecord {
    return this.#record;
  }

  /**
   * Whether this node is leaving, or has announced with the `rc_exit` tag that it exits because of an error.
   */
  get isStopping(): boolean {
    return this.status !== 'present' || this.#record.tags.has('rc_exit');
  }

  setMeta(meta: Uint8Array): void {
    this.#record = this.#intern(meta);
  }

  aliveMessage(): Alive {
    const { name: node, addr, port, meta, vsn } = this.#record;
    return { type: 'alive', incarnation: this.incarnation, node, addr, port, meta, vsn };
  }

  /** A ping from this node to the member named `node`. */
  ping(seqNo: number, node: string): Ping {
    const { name: sourceNode, addr: sourceAddr, port: sourcePort } = this.#record;
    return { type: 'ping', seqNo, node, sourceAddr, sourcePort, sourceNode };
  }

  #intern(meta: Uint8Array): MemberRecord {
    const info = { node: this.name, addr: this.#addr, port: this.#port, meta, vsn: localProtocolVersions };
    // `intern` only fails for an invalid address, and the constructor has already parsed this node's address.
    return this.#records.intern(info)!;
  }
}
