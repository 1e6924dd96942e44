/**
 * Brings an enrolled host back into its cluster when gossip cannot: the host was off during a key rotation, or the members that it
 * knew are gone. The agent asks the servers after its start, and again and again while it is cut off. It then takes their
 * gossip keys, stores their addresses and joins them. If no server admits it, it logs the cause and the command that repairs it.
 */

import type { Admission } from '../../proto/enrollment/exchange.ts';
import { messageOf } from '../../proto/errors.ts';
import { keyToBase64 } from '../../proto/gossip/encryption.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { sleep } from '../../proto/notifier.ts';
import { scaleFactor } from '../../proto/sync-interval.ts';
import { Backoff } from '../../proto/tasks.ts';
import type { GossipMembership } from '../gossip-runtime/gossip-client.ts';
import type { KeyringCopy } from '../gossip-runtime/thread-messages.ts';
import { type Lockout, needsRepair } from './ask-to-rejoin.ts';

export interface RejoinPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly gossip: Pick<GossipMembership, 'ring' | 'replaceKeyring' | 'join' | 'members'>;
  /** Whether gossip knows no server, or the agent has no connection to one. A server is also cut off without a leader. */
  isCutOff(): boolean;
  /** RPC addresses of the other servers that are alive in gossip. */
  serversInGossip(): readonly string[];
  /** The file of `server-list.ts`. */
  readServers(): Promise<readonly string[]>;
  writeServers(addresses: readonly string[]): Promise<void>;
  /** See `askToRejoin`. */
  ask(signal: AbortSignal): Promise<Admission | Lockout>;
}

/** How often the agent looks whether it is cut off. It asks when that is so twice in a row, because most reconnections are faster. */
const lookMs = 1_000;
/** The time between two attempts doubles up to this, and is longer in a large cluster: 70 s with 5,000 members. */
const retryMsMax = 10_000;
/** The same cause is logged again after this time. */
const logAgainMs = 60_000;

export class Rejoin {
  readonly #ports: RejoinPorts;
  #logged: { readonly cause: Lockout['cause']; readonly atMs: number } | null = null;
  #lastSeenServers = '';
  /** Whether a server with a leader has answered since the start. */
  #isConfirmed = false;

  constructor(ports: RejoinPorts) {
    this.#ports = ports;
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, random, gossip, isCutOff, serversInGossip } = this.#ports;
    // Also a host that is not cut off may have missed the last step of a rotation, and would keep accepting the old key.
    const hasReason = () => isCutOff() || (!this.#isConfirmed && serversInGossip().length > 0);
    const backoff = new Backoff({ firstMs: lookMs, random });
    let isDue = true;
    await sleep(clock, lookMs * (0.5 + random.unit()), signal);
    while (!signal.aborted) {
      if (isDue) await this.#attempt(signal);
      await this.#rememberNewServers();
      const hadReason = hasReason();
      if (!hadReason) {
        backoff.reset();
        this.#logged = null;
      }
      const waitMs = hadReason ? backoff.nextMs(retryMsMax * scaleFactor(gossip.members().length)) : lookMs;
      await sleep(clock, waitMs, signal);
      isDue = hadReason && hasReason();
    }
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    const { gossip, isCutOff, ask, logger } = this.#ports;
    const before = gossip.ring();
    const reply = await ask(signal);
    if (signal.aborted) return;
    if (reply.outcome === 'lockedOut') {
      if (isCutOff() || needsRepair(reply)) this.#log(reply);
      return;
    }
    try {
      // A key operation that has arrived in the meantime is newer than the answer.
      if (gossip.ring() === before) {
        await this.#takeKeys(reply, before);
        this.#isConfirmed ||= reply.hasLeader;
      }
      const addresses = reply.servers.map(({ rpc }) => rpc);
      await this.#storeServers(addresses, reply.hasLeader ? 'replace' : 'add');
      if (isCutOff()) await gossip.join(reply.servers.map((server) => server.gossip));
    } catch (error) {
      if (!signal.aborted) logger.warn(`cannot rejoin the cluster: ${messageOf(error)}`);
    }
  }

  async #takeKeys(admission: Admission, own: KeyringCopy): Promise<void> {
    if (!hasCurrentKeys(admission, own, this.#ports.isCutOff())) return;
    const { gossipKeys, keyringVersion, server } = admission;
    await this.#ports.gossip.replaceKeyring(gossipKeys, keyringVersion, server);
    if (gossipKeys.join() !== own.keys.map(keyToBase64).join())
      this.#ports.logger.info(`got the current gossip key from the server ${server}`);
  }

  /** The servers that this host has enrolled with may all be replaced before it asks again. */
  async #rememberNewServers(): Promise<void> {
    const addresses = this.#ports.serversInGossip();
    if (addresses.join() === this.#lastSeenServers) return;
    this.#lastSeenServers = addresses.join();
    await this.#storeServers(addresses, 'add');
  }

  async #storeServers(addresses: readonly string[], how: 'add' | 'replace'): Promise<void> {
    const { readServers, writeServers, serversInGossip, logger } = this.#ports;
    const stored = await readServers();
    const next = [...new Set([...addresses, ...(how === 'add' ? stored : serversInGossip())])];
    if (next.length === stored.length && next.every((address) => stored.includes(address))) return;
    await writeServers(next).catch((error: unknown) =>
      logger.warn(`cannot store the addresses of the servers: ${messageOf(error)}`),
    );
  }

  #log({ cause, message, advice }: Lockout): void {
    const { clock, logger } = this.#ports;
    if (this.#logged?.cause === cause && clock.nowMs() - this.#logged.atMs < logAgainMs) return;
    this.#logged = { cause, atMs: clock.nowMs() };
    logger.warn(`${message} ${advice}`);
  }
}

/**
 * Whether the keys of the server should replace those of this host. The newer keys win, because a server may have missed a rotation
 * too. But a host that is cut off also takes older keys, if it cannot talk to a server that has a leader and no server has newer ones:
 * the servers were then restored from a backup.
 */
function hasCurrentKeys(
  { gossipKeys, keyringVersion, hasLeader }: Admission,
  own: KeyringCopy,
  isCutOff: boolean,
): boolean {
  const ownKeys = own.keys.map(keyToBase64);
  const canTalk = gossipKeys.includes(ownKeys[0]!) && ownKeys.includes(gossipKeys[0]!);
  return keyringVersion > own.version || (isCutOff && hasLeader && !canTalk);
}
