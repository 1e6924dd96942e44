/**
 * Stores the name, address, tags and protocol versions of each member, and assigns each name a member number.
 * That number is the member's index in all typed arrays of the gossip code. In simulations, all simulated
 * agents share one `MemberRecords`, so that thousands of them fit into one process.
 */

import { fnvMix, hashBytes, hashText } from '../../../../proto/encoding/hash.ts';
import type { Alive } from '../../../../proto/gossip/messages.ts';
import { decodeTags } from '../../../../proto/gossip/serf/tags.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import { ipToText, sameBytes } from './addresses.ts';

/** An alive message without its incarnation. */
export type NodeInfo = Pick<Alive, 'node' | 'addr' | 'port' | 'meta' | 'vsn'>;

/**
 * An immutable description of a member. The byte fields are kept exactly as the member sent them, because
 * they are gossiped on unchanged.
 */
export class MemberRecord {
  readonly number: number;
  readonly name: string;
  readonly addr: Uint8Array;
  readonly port: number;
  readonly meta: Uint8Array;
  readonly vsn: Uint8Array;
  readonly endpoint: Endpoint;
  readonly nameHash: number;
  /** Hash of the name, address, tags and versions. */
  readonly hash: number;
  #tags: ReadonlyMap<string, string> | null = null;
  #plainTags: Readonly<Record<string, string>> | null = null;

  constructor(number: number, host: string, info: NodeInfo, defaultPort: number) {
    this.number = number;
    this.name = info.node;
    this.addr = info.addr.slice();
    this.port = info.port;
    this.meta = info.meta.slice();
    this.vsn = info.vsn.slice();
    this.nameHash = hashText(this.name);
    this.hash = hashBytes(
      this.vsn,
      hashBytes(this.meta, hashBytes(this.addr, fnvMix(this.nameHash, this.port))),
    );
    this.endpoint = { host, port: info.port === 0 ? defaultPort : info.port };
  }

  get tags(): ReadonlyMap<string, string> {
    this.#tags ??= decodeTags(this.meta);
    return this.#tags;
  }

  /** `tags` as an object; cached, because members are reported often. */
  get plainTags(): Readonly<Record<string, string>> {
    this.#plainTags ??= Object.freeze(Object.fromEntries(this.tags));
    return this.#plainTags;
  }

  /** UUID of the member's data directory; '' for stock Serf members. */
  get id(): string {
    return this.tags.get('id') ?? '';
  }

  sameAddress(other: { readonly addr: Uint8Array; readonly port: number }): boolean {
    return this.port === other.port && sameBytes(this.addr, other.addr);
  }

  /**
   * Whether both records describe the same agent, which is the case if they have the same data directory id.
   */
  hasSameOwner(other: MemberRecord): boolean {
    return this.id !== '' && this.id === other.id;
  }

  matches(info: NodeInfo): boolean {
    return this.sameAddress(info) && sameBytes(this.meta, info.meta) && sameBytes(this.vsn, info.vsn);
  }
}

export class MemberRecords {
  readonly #defaultPort: number;
  readonly #shared: boolean;
  readonly #numbers = new Map<string, number>();
  readonly #newest: (MemberRecord | null)[] = [];
  readonly #free: number[] = [];

  /**
   * `defaultPort` replaces the port 0 that very old memberlist versions send. Set `shared` if several
   * simulated agents use this instance; no member is then ever removed from it.
   */
  constructor(options: { defaultPort: number; shared?: boolean }) {
    this.#defaultPort = options.defaultPort;
    this.#shared = options.shared ?? false;
  }

  /** Length that an array indexed by member number needs: the highest member number + 1. */
  get size(): number {
    return this.#newest.length;
  }

  numberOf(name: string): number | undefined {
    return this.#numbers.get(name);
  }

  /**
   * Returns the record for this member information: the existing record if nothing has changed, otherwise a
   * new record. Returns undefined if the address is invalid.
   */
  intern(info: NodeInfo): MemberRecord | undefined {
    const known = this.#numbers.get(info.node);
    const newest = known === undefined ? null : this.#newest[known]!;
    if (newest?.matches(info)) return newest;
    const host = ipToText(info.addr);
    if (host === undefined) return undefined;
    const number = known ?? this.#free.pop() ?? this.#newest.length;
    const record = new MemberRecord(number, host, info, this.#defaultPort);
    this.#numbers.set(record.name, number);
    this.#newest[number] = record;
    return record;
  }

  /** Frees a member's number for reuse. Call it after the member has been removed from all tables. */
  release(record: MemberRecord): void {
    if (this.#shared || !this.#numbers.delete(record.name)) return;
    this.#newest[record.number] = null;
    this.#free.push(record.number);
  }
}
