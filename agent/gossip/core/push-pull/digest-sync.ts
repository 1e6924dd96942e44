/**
 * Push/pull between two rollcall agents: they compare a digest first and exchange only the members that
 * differ. When nothing has changed, this takes about a hundred bytes in a cluster of any size.
 */
import { noLabel } from '../../../../proto/gossip/label.ts';
import { encodeStreamMessage } from '../../../../proto/gossip/memberlist-codec.ts';
import type { PushPull, StreamMessage } from '../../../../proto/gossip/messages.ts';
import {
  decodeRollcallMessage,
  encodeRollcallMessage,
  type RollcallDigest,
  type RollcallMessage,
  type RollcallNodeStates,
} from '../../../../proto/gossip/rollcall-messages.ts';
import { StreamDecoder } from '../../../../proto/gossip/stream.ts';
import type { GossipCore } from '../gossip-core.ts';
import { sameBytes } from '../members/addresses.ts';
import type { MemberRecord } from '../members/node-records.ts';
import { witness } from '../serf/push-pull-state.ts';
import type { Serf } from '../serf/serf.ts';
import {
  type BucketHashes,
  decodeBucketHashes,
  diffBuckets,
  digestOf,
  encodeBucketHashes,
  hashBuckets,
  inBuckets,
} from './digest.ts';
import type { NodeStates } from './node-states.ts';

export interface DigestSyncOptions extends GossipCore {
  readonly nodeStates: NodeStates;
  readonly serf: Serf;
}

export class DigestSync {
  readonly #options: DigestSyncOptions;

  constructor(options: DigestSyncOptions) {
    this.#options = options;
  }

  /**
   * Syncs with a member by comparing digests. Calls `onUnsupported` if the member does not understand the
   * request, for example after a downgrade.
   */
  compare(member: MemberRecord, onUnsupported: () => void): void {
    const { counters, serf } = this.#options;
    counters.add('digests');
    const hashes = this.#hashes();
    const digest = { type: 'rollcall.digest' as const, digest: digestOf(hashes), ...this.#clocks() };
    this.#request(member, digest, (response) => {
      if (response?.type !== 'rollcall.buckets') {
        onUnsupported();
        return;
      }
      witness(serf.clocks, response);
      const other = response.same ? undefined : decodeBucketHashes(response.buckets);
      if (other === undefined) return;
      counters.add('digests_different');
      const { buckets, events } = diffBuckets(hashes, other);
      this.#request(member, this.#nodeStates(buckets, events), (reply) => {
        if (reply?.type === 'rollcall.nodeStates') this.#merge(reply);
      });
    });
  }

  /**
   * Handles a digest-sync request that came over TCP. Returns the response, or null if the message needs
   * none.
   */
  serve(message: RollcallMessage): StreamMessage | null {
    if (message.type === 'rollcall.digest') return user(this.#serveDigest(message));
    if (message.type !== 'rollcall.nodeStates') return null;
    const reply = user(this.#nodeStates(message.buckets, message.events));
    this.#merge(message);
    return reply;
  }

  #serveDigest(request: RollcallDigest): RollcallMessage {
    const { counters, serf } = this.#options;
    counters.add('digests_served');
    witness(serf.clocks, request);
    const hashes = this.#hashes();
    const same = sameBytes(digestOf(hashes), request.digest);
    const buckets = same ? new Uint8Array(0) : encodeBucketHashes(hashes);
    return { type: 'rollcall.buckets', same, buckets, ...this.#clocks() };
  }

  #nodeStates(buckets: Uint8Array, events: boolean): RollcallNodeStates {
    const scope = { includes: (record: MemberRecord) => inBuckets(buckets, record), events };
    const pushPull = encodeStreamMessage(this.#options.nodeStates.local(false, scope));
    return { type: 'rollcall.nodeStates', buckets: buckets.slice(), events, pushPull };
  }

  #merge({ pushPull }: RollcallNodeStates): void {
    const message = decodePushPull(pushPull);
    if (message === undefined) this.#options.counters.add('extension_rejected');
    else this.#options.nodeStates.mergeRemote(message, message.nodes, false);
  }

  #hashes(): BucketHashes {
    const { members, serf, serfMembers } = this.#options;
    return hashBuckets(members, serfMembers, serf.events);
  }

  #clocks() {
    const { members, events, queries } = this.#options.serf.clocks;
    return { ltime: members.next, eventLtime: events.next, queryLtime: queries.next };
  }

  /**
   * Sends a request over TCP. `onResponse` receives undefined if the response is not a rollcall message, and
   * is not called if the member is unreachable.
   */
  #request(
    { endpoint }: MemberRecord,
    request: RollcallMessage,
    onResponse: (response: RollcallMessage | undefined) => void,
  ): void {
    const { config, streamRequests } = this.#options;
    streamRequests.request(endpoint, user(request), config.streamTimeoutMs, ({ message, failure }) => {
      // Treat the failure `closed` as a response that is not a rollcall message, because a member that does
      // not know the request just closes the connection.
      if (failure !== undefined && failure !== 'closed') return;
      onResponse(message?.type === 'user' ? decodeRollcallMessage(message.payload).message : undefined);
    });
  }
}

function user(message: RollcallMessage): StreamMessage {
  return { type: 'user', payload: encodeRollcallMessage(message) };
}

/**
 * Decodes the push/pull message inside a `rollcall.nodeStates` message. It has no label or encryption of its
 * own.
 */
function decodePushPull(bytes: Uint8Array): PushPull | undefined {
  const decoder = new StreamDecoder('server', { label: noLabel, keys: [] });
  const progress = decoder.push(bytes);
  return progress.state === 'complete' && progress.message.type === 'pushPull' ? progress.message : undefined;
}
