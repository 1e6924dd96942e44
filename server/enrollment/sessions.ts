/** Answers hosts that enroll; see `proto/enrollment/exchange.ts`. A caller without a valid token causes no write and no signature. */
import { hashSecret } from '../../proto/acl/secret.ts';
import { type Answer, type Greeting, readMessage, sendMessage } from '../../proto/enrollment/exchange.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { ByteStream } from '../../proto/rpc/byte-stream.ts';
import type { Rpc } from '../../proto/rpc.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { enrollmentRequest } from '../../proto/schema/rpc/enrollment.ts';
import { formatAddress } from '../../proto/text/address.ts';
import type { GossipView } from '../gossip-view.ts';
import type { Authority } from './authority.ts';

export interface EnrollmentSessionsPorts {
  readonly authority: Authority;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly gossip: Pick<GossipView, 'members'>;
  /** Whether the Raft configuration has this node id. Any member can announce that it is a server. */
  isServer(nodeId: string): boolean;
  /** The methods of this server. */
  rpc(): Pick<Rpc, 'call'>;
  /** Gossip keys, the primary key first. */
  keys(): readonly Uint8Array[];
  onBug(error: unknown, where: string): void;
}

/** Further connections are closed at once; `rollcall enroll` tries again. */
export const sessionsMax = 256;
export const sessionsPerAddressMax = 16;
const requestTimeoutMs = 5_000;

export class EnrollmentSessions {
  readonly #ports: EnrollmentSessionsPorts;
  readonly #open = new Set<ByteStream>();
  #isStopped = false;

  constructor(ports: EnrollmentSessionsPorts) {
    this.#ports = ports;
  }

  /** Never rejects. */
  async accept(stream: ByteStream): Promise<void> {
    const fromThere = [...this.#open].filter(({ remote }) => remote.host === stream.remote.host);
    if (this.#isStopped || this.#open.size >= sessionsMax || fromThere.length >= sessionsPerAddressMax)
      return stream.destroy();
    const { authority, clock } = this.#ports;
    this.#open.add(stream);
    const timer = clock.after(requestTimeoutMs, () => stream.destroy());
    try {
      const { ca, datacenter } = authority;
      sendMessage(stream, { ca, datacenter, nowMs: clock.wallMs() } satisfies Greeting);
      const request = await readMessage(stream);
      timer.cancel();
      sendMessage(stream, await this.#answer(request, stream));
      stream.end();
    } catch (error) {
      // Each host closes its first connections after the greeting.
      if (!isExpected(error)) this.#ports.onBug(error, 'enrollment');
      stream.destroy();
    } finally {
      timer.cancel();
      this.#open.delete(stream);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const stream of this.#open) stream.destroy();
  }

  async #answer(message: unknown, stream: ByteStream): Promise<Answer> {
    const { authority, logger, gossip, rpc, keys, isServer } = this.#ports;
    const request = enrollmentRequest.safeParse(message).data;
    const certificate = stream.certificate?.();
    if (request === undefined || certificate?.isP256 !== true) {
      const message =
        'the server does not understand the request: use the same version of rollcall on both hosts';
      return { outcome: 'refused', message, isEnrolled: false };
    }
    const host = { ...request.host, publicKey: certificate.publicKey };
    const who = `${host.node} (${stream.remote.host})`;
    try {
      const params = { host, joinSecretHash: hashSecret(request.secret), clusterId: request.clusterId };
      const { refusal } = await rpc().call('enrollment.enroll', params);
      if (refusal?.outcome === 'refused') logger.warn(`did not enroll ${who}: ${refusal.message}`);
      if (refusal !== null) return refusal;
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (error.code === 'BAD_REQUEST')
        return { outcome: 'refused', message: error.message, isEnrolled: false };
      return { outcome: 'unavailable', message: error.message };
    }
    logger.info(`enrolled ${who} as a ${host.role}`);
    const servers = gossip.members().filter((member) => isServer(member.id) && member.name !== host.node);
    return {
      outcome: 'granted',
      certificate: await authority.issue(host),
      caKey: host.role === 'server' ? authority.caKey : null,
      certificateTtlMs: authority.certificateTtlMs,
      gossipKey: Buffer.from(keys()[0]!).toString('base64'),
      join: servers.filter(isReachable).map(formatAddress).sort(),
    };
  }
}
