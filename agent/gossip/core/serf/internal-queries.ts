/** Responds to the queries that Serf uses internally: name conflicts and key operations. */
import { isExpected } from '../../../../proto/errors.ts';
import { keyToBase64 } from '../../../../proto/gossip/encryption.ts';
import { type KeyringOperation, keyringOperations } from '../../../../proto/gossip/keyring-operations.ts';
import { decodeText } from '../../../../proto/gossip/lossless-text.ts';
import type { ConflictMember, SerfKeyResponse, SerfQuery } from '../../../../proto/gossip/messages.ts';
import { decodeSerf, encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { RespondToQuery } from '../gossip-event.ts';
import { internalPrefix } from './internal-prefix.ts';
import { statusCode } from './member-list.ts';

export function keyQueryName(operation: KeyringOperation): string {
  return `${internalPrefix}${operation === 'list' ? 'list-keys' : `${operation}-key`}`;
}

export const conflictQueryName = `${internalPrefix}conflict`;

export class InternalQueries {
  readonly #core: GossipCore;

  constructor(core: GossipCore) {
    this.#core = core;
  }

  respond(query: SerfQuery, respond: RespondToQuery): void {
    if (query.name === conflictQueryName) this.#respondConflict(query, respond);
    const operation = keyringOperations.find((candidate) => query.name === keyQueryName(candidate));
    if (operation !== undefined) this.#respondKeys(operation, query, respond);
  }

  /**
   * Answers a name conflict query with the address that this agent knows for the name. Members that have the
   * contested name themselves do not vote.
   */
  #respondConflict(query: SerfQuery, respond: RespondToQuery): void {
    const { localNode, serfMembers } = this.#core;
    const name = decodeText(query.payload ?? new Uint8Array(0));
    if (name === localNode.name) return;
    const number = serfMembers.numberOf(name);
    const member = number === undefined ? null : this.#conflictMember(number);
    respond(encodeSerf({ type: 'serf.conflictResponse', member }));
  }

  #conflictMember(number: number): ConflictMember {
    const { serfMembers } = this.#core;
    const { name, addr, port, tags, vsn } = serfMembers.record(number);
    return {
      name,
      addr,
      port,
      tags,
      status: statusCode[serfMembers.status(number)],
      protocolMin: vsn[0] ?? 0,
      protocolMax: vsn[1] ?? 0,
      protocolCur: vsn[2] ?? 0,
      delegateMin: vsn[3] ?? 0,
      delegateMax: vsn[4] ?? 0,
      delegateCur: vsn[5] ?? 0,
    };
  }

  #respondKeys(operation: KeyringOperation, query: SerfQuery, respond: RespondToQuery): void {
    const request = decodeSerf(query.payload ?? new Uint8Array(0)).message;
    if (request?.type !== 'serf.keyRequest') return;
    const error = this.#execute(operation, request.key, query);
    this.#core.counters.add(error === '' ? 'key_requests' : 'key_requests_failed');
    const response: SerfKeyResponse = {
      type: 'serf.keyResponse',
      result: error === '',
      message: error,
      keys: null,
      primaryKey: '',
    };
    const encoded = operation === 'list' && error === '' ? this.#encodeKeys(response) : encodeSerf(response);
    // A rotation goes on when all members have confirmed or listed a key. If this agent responded first and
    // then crashed, it would start with a key that the other members no longer accept.
    this.#core.afterKeysSaved(() => respond(encoded));
  }

  /** Runs a key operation on the local keyring. Returns an error message, or '' on success. */
  #execute(operation: KeyringOperation, key: Uint8Array, { ltime, sourceNode }: SerfQuery): string {
    const { config, keyring, onEvent } = this.#core;
    if (keyring.primary === null) return 'this agent does not encrypt gossip';
    if (config.isEnrolled) return 'this host is enrolled: run `rollcall keyring` on a server';
    if (operation === 'list') return '';
    try {
      keyring.change(operation, key, ltime);
    } catch (error) {
      if (isExpected(error)) return error.message;
      throw error;
    }
    onEvent({ kind: 'keys-changed', by: sourceNode });
    return '';
  }

  /** Encodes the response to `list`, with as many keys as fit into one response. */
  #encodeKeys(response: SerfKeyResponse): Uint8Array {
    const { config, keyring, localNode } = this.#core;
    const all = keyring.keys.map(keyToBase64);
    const primaryKey = all[0] ?? '';
    // Leave room for the query response that wraps this payload, which adds the node name and less than 100
    // bytes.
    const bytesMax = config.queryResponseBytesMax - 100 - Buffer.byteLength(localNode.name);
    for (let count = all.length; ; count--) {
      const message = count === all.length ? '' : `truncated: ${count} of ${all.length} keys`;
      const encoded = encodeSerf({ ...response, message, keys: all.slice(0, count), primaryKey });
      if (encoded.length <= bytesMax || count === 0) return encoded;
    }
  }
}
