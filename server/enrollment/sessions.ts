/** Answers hosts that enroll; see `proto/enrollment/exchange.ts`. A caller without a valid token causes no write and no signature. */
import { hashSecret } from '../../proto/acl/secret.ts';
import {
  type Answer,
  type Greeting,
  type Refusal,
  readMessage,
  sendMessage,
} from '../../proto/enrollment/exchange.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { ByteStream } from '../../proto/rpc/byte-stream.ts';
import type { ParamsOf, Rpc } from '../../proto/rpc.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { enrollmentRequest } from '../../proto/schema/rpc/enrollment.ts';
import { formatAddress } from '../../proto/text/address.ts';
import { refusalOf } from '../fsm/enrollment-rules.ts';
import type { State } from '../fsm/state.ts';
import type { GossipView } from '../gossip-view.ts';
import type { Authority } from './authority.ts';
import { Refusals } from './refusals.ts';

export interface EnrollmentSessionsPorts {
  readonly authority: Authority;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly gossip: Pick<GossipView, 'members'>;
  /** Whether the Raft configuration has this node id. Any member can announce that it is a server. */
  isServer(nodeId: string): boolean;
  /** Of this server; null outside of a cluster. */
  state(): Readonly<State> | null;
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
  readonly #refusals: Refusals;
  #isStopped = false;

  constructor(ports: EnrollmentSessionsPorts) {
    this.#ports = ports;
    this.#refusals = new Refusals(ports.clock, ports.logger);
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
    this.#refusals.endPeriod();
    for (const stream of this.#open) stream.destroy();
  }

  /**
   * The leader decides, because this server may not have the newest token yet. After too many refusals it is asked only if this
   * server has no objection, so that valid hosts behind the same address still enroll.
   */
  async #decide(params: ParamsOf<'enrollment.enroll'>, address: string): Promise<Refusal | null> {
    const { state, clock, rpc } = this.#ports;
    const known = this.#refusals.isOverLimit(address) ? state() : null;
    const refusal = known && refusalOf(known, params, clock.wallMs());
    if (refusal?.outcome === 'refused') return refusal;
    return (await rpc().call('enrollment.enroll', params)).refusal;
  }

  async #answer(message: unknown, stream: ByteStream): Promise<Answer> {
    const { authority, logger, gossip, keys, isServer } = this.#ports;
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
      const refusal = await this.#decide(params, stream.remote.host);
      if (refusal?.outcome === 'refused' && !this.#isStopped)
        this.#refusals.add(stream.remote.host, `${who}: ${refusal.message}`);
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
