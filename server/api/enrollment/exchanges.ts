/**
 * Answers hosts that enroll or rejoin; see `proto/enrollment/exchange.ts`. For a caller without a valid join
 * token, the server writes nothing to the Raft log and signs no certificate.
 */

import { hashSecret } from '../../../proto/acl/secret.ts';
import {
  type Answer,
  type Greeting,
  type ReadmitAnswer,
  type RejoinAnswer,
  type RejoinRequest,
  readMessage,
  sendMessage,
} from '../../../proto/enrollment/exchange.ts';
import { roleText } from '../../../proto/enrollment/join-token.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import { remoteHandshakeTimeoutMs } from '../../../proto/rpc/handshake/handshake.ts';
import type { ParamsOf, ResultOf } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sourceOf } from '../../../proto/runtime/listeners/connection-budget.ts';
import { RefusalLog } from '../../../proto/runtime/listeners/refusal-log.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import { type EnrolledNode, enrollmentRequest, rejoinRequest } from '../../../proto/schema/rpc/enrollment.ts';
import type { Authority } from '../../authority.ts';
import { refusalOf } from '../../state/fsm/enrollment/rules.ts';
import { answerRejoin, answerRemoteRejoin, otherServers, type RejoinPorts, runningMember } from './rejoin.ts';

export interface EnrollmentExchangesPorts extends RejoinPorts {
  readonly authority: Authority;
  readonly clock: Clock;
  readonly logger: Logger;
  onBug(error: unknown, where: string): void;
}

/**
 * Number of refused enrollments per minute, from one address and in total, that are logged individually.
 * Beyond these limits, the server only counts further refusals, and refuses invalid requests without asking
 * the leader.
 */
export const refusalsPerAddressMax = 5;
export const refusalsMax = 50;
const requestTimeoutMs = 5_000;
/** The outcomes that only a caller with a valid join token or certificate gets. */
const authenticatedOutcomes = new Set(['granted', 'grantedRemote', 'admitted', 'enrolled']);

export class EnrollmentExchanges {
  readonly #ports: EnrollmentExchangesPorts;
  readonly #open = new Set<ByteStream>();
  readonly #refusals: RefusalLog;
  #isStopped = false;

  constructor(ports: EnrollmentExchangesPorts) {
    this.#ports = ports;
    this.#refusals = new RefusalLog(ports.clock, ports.logger, {
      what: 'enrollments',
      linesPerSourceMax: refusalsPerAddressMax,
      linesMax: refusalsMax,
    });
  }

  /**
   * Handles one enrollment connection, and never rejects. The connection keeps counting against the RPC
   * port's limit for unauthenticated connections, which bounds how many enrollments are open.
   */
  async accept(stream: ByteStream): Promise<void> {
    if (this.#isStopped) return stream.destroy();
    const { authority, clock } = this.#ports;
    this.#open.add(stream);
    const timer = clock.after(stream.isRemote ? remoteHandshakeTimeoutMs : requestTimeoutMs, () =>
      stream.destroy(),
    );
    try {
      const { ca, datacenter } = authority;
      sendMessage(stream, {
        ca,
        datacenter: stream.isRemote ? '' : datacenter,
        nowWallMs: clock.wallMs(),
        // Behind a reverse proxy, this would be an internal address.
        seenAddress: stream.isRemote ? '' : stream.remote.host,
      } satisfies Greeting);
      const request = await readMessage(stream);
      timer.cancel();
      const rejoin = parseUntrusted(rejoinRequest, request).data;
      const answer = await (rejoin ? this.#rejoin(rejoin, stream) : this.#answer(request, stream));
      if (authenticatedOutcomes.has(answer.outcome)) stream.budgeted?.release();
      sendMessage(stream, answer);
      stream.end();
    } catch (error) {
      // Expected errors are normal here, because every host closes its first connections right after the
      // greeting.
      if (!isExpected(error)) this.#ports.onBug(error, 'enrollment');
      stream.destroy();
    } finally {
      timer.cancel();
      this.#open.delete(stream);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#refusals.endPeriod();
    for (const stream of this.#open) stream.destroy();
  }

  /**
   * Decides whether a host may enroll, and returns the refusal or null. Normally the leader decides, because
   * this server may not have the newest join token yet. After too many refusals, this server protects the
   * leader: it first checks each request against its own state, and forwards only the requests that pass. It
   * does not block the address, because valid hosts may share it.
   */
  async #decide(
    params: ParamsOf<'enrollment.enroll'>,
    address: string,
  ): Promise<ResultOf<'enrollment.enroll'>> {
    const { state, clock, rpc } = this.#ports;
    const known = this.#refusals.isOverLimit(sourceOf(address)) ? state() : null;
    const refusal = known && refusalOf(known, params, clock.wallMs());
    if (refusal?.outcome === 'refused') return { refusal };
    return rpc().call('enrollment.enroll', params);
  }

  async #rejoin(request: RejoinRequest, stream: ByteStream): Promise<RejoinAnswer | ReadmitAnswer> {
    const { remote } = stream;
    const shown = stream.certificate?.() ?? null;
    if (stream.isRemote) return answerRemoteRejoin(this.#ports, request, shown, this.#ports.clock.wallMs());
    const answer = await answerRejoin(this.#ports, request, shown);
    if (answer.outcome === 'removed' && !this.#isStopped) {
      const text = `${shown!.enrolledAs} (${remote.host}): it asked for the gossip key, but was removed from the cluster`;
      this.#refusals.add(sourceOf(remote.host), `did not enroll ${text}`);
    }
    return answer;
  }

  async #answer(message: unknown, stream: ByteStream): Promise<Answer> {
    const { authority, logger, keyring } = this.#ports;
    const request = parseUntrusted(enrollmentRequest, message).data;
    const certificate = stream.certificate?.();
    if (request === undefined || certificate?.isP256 !== true) {
      const message =
        'the server does not understand the request: use the same version of rollcall on both hosts';
      return { outcome: 'refused', message, isEnrolled: false };
    }
    const host = { ...request.host, publicKey: certificate.publicKey };
    if ((host.role === 'remote') !== (stream.isRemote === true)) {
      const message = stream.isRemote
        ? 'this port accepts only join tokens with the role remote'
        : 'a remote host enrolls at the URL in its join token, and not on this port';
      return { outcome: 'refused', message, isEnrolled: false };
    }
    // Detect a cloned host, which has the same key and name as the original. Its request would otherwise
    // count as a repeated enrollment, and replace the original's tokens.
    const member = runningMember(this.#ports, host.node);
    const hasEnrolled = this.#ports.state()?.enrolledNodes.get(host.node)?.publicKey === host.publicKey;
    if (
      hasEnrolled &&
      member &&
      member.address !== request.address &&
      member.nodeId !== request.runningNodeId
    )
      return { outcome: 'runsElsewhere', address: member.address };
    const who = `${host.node} (${stream.remote.host})`;
    let limits: Pick<EnrolledNode, 'services' | 'site'>;
    try {
      const params = { host, joinSecretHash: hashSecret(request.secret), clusterId: request.clusterId };
      const { refusal, ...granted } = await this.#decide(params, stream.remote.host);
      limits = granted;
      if (refusal?.outcome === 'refused' && !this.#isStopped)
        this.#refusals.add(sourceOf(stream.remote.host), `did not enroll ${who}: ${refusal.message}`);
      if (refusal !== null) return refusal;
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (error.code === 'BAD_REQUEST')
        return { outcome: 'refused', message: error.message, isEnrolled: false };
      // The error may name a server, and nobody has checked the caller's token yet.
      return { outcome: 'unavailable', message: stream.isRemote ? 'it has no leader' : error.message };
    }
    logger.info(`enrolled ${who} as a ${roleText(host.role, limits.site)}`);
    const issued = await authority.issue({ ...host, ...limits });
    if (host.role === 'remote')
      return { outcome: 'grantedRemote', certificate: issued, datacenter: authority.datacenter };
    return {
      outcome: 'granted',
      certificate: issued,
      caKey: host.role === 'server' ? authority.caKey : null,
      certificateTtlMs: authority.certificateTtlMs,
      gossipKey: Buffer.from(keyring().keys[0]!).toString('base64'),
      servers: otherServers(this.#ports, host.node),
      member,
    };
  }
}
