/**
 * Brings an enrolled host back into its cluster when gossip cannot, because the host was off during a key
 * rotation or the members that it knew are gone. The agent asks the servers after it starts, and repeatedly
 * while it is cut off. It then adopts their gossip keys, saves their addresses and joins them. If no server
 * admits the agent, it logs the cause and the command that fixes it.
 */

import type { Admission } from '../../../proto/enrollment/exchange.ts';
import { messageOf } from '../../../proto/errors.ts';
import { keyToBase64 } from '../../../proto/gossip/encryption.ts';
import { scaleFactor } from '../../../proto/rpc/sync-interval.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { alignedMs, Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import type { KeyringCopy } from '../../gossip/runtime/thread-messages.ts';
import { type Lockout, needsRepair } from './ask-to-rejoin.ts';

export interface RejoinPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly gossip: Pick<GossipMembership, 'ring' | 'replaceKeyring' | 'join' | 'members'>;
  /**
   * Whether this agent is cut off: gossip knows no server, or the agent has no connection to a server. A
   * server also counts as cut off while it has no leader.
   */
  isCutOff(): boolean;
  /**
   * Whether this host is the only voter of its cluster. Such a server has no leader for 2 s after its start,
   * and needs no other server.
   */
  isOnlyServer(): boolean;
  /** RPC addresses of the other servers that are alive in gossip. */
  serversInGossip(): readonly string[];
  /**
   * Those of `serversInGossip` that a server has confirmed. Only they are saved, so that invented servers
   * cannot displace them.
   */
  confirmedServers(): readonly string[];
  /** Reads the saved server addresses, see `server-list.ts`. */
  readServers(): Promise<readonly string[]>;
  writeServers(addresses: readonly string[]): Promise<void>;
  /** Asks the servers for the current gossip keys and server addresses, see `askToRejoin`. */
  ask(signal: AbortSignal): Promise<Admission | Lockout>;
}

/**
 * How often the agent checks whether it is cut off from the servers. The agent asks to rejoin only after two
 * such checks in a row have failed, because most reconnections are faster than that.
 */
const lookMs = 1_000;
/**
 * Maximum delay between attempts, which doubles up to this value. It is scaled with the cluster, for example
 * to 70 s with 5,000 members.
 */
const retryMsMax = 10_000;
/** How long the agent waits before it logs the same reason for a failed rejoin again. */
const logAgainMs = 60_000;

export class Rejoin {
  readonly #ports: RejoinPorts;
  #logged: { readonly cause: Lockout['cause']; readonly atMs: number } | null = null;
  #lastSeenServers = '';
  /**
   * Whether a server with a leader has answered since the start, and since the last time that no server
   * answered.
   */
  #isConfirmed = false;

  #isInvited = false;
  readonly #invited: Notifier;

  constructor(ports: RejoinPorts) {
    this.#ports = ports;
    this.#invited = new Notifier(ports.clock);
  }

  /**
   * Ends the wait for the next attempt, because a restored server has invited this host. If the backup has an
   * older gossip key, the clients must all take that key at about the same time. Otherwise the first would
   * report the others as failed.
   */
  askNow(): void {
    this.#isInvited = true;
    this.#invited.notify();
  }

  /**
   * Keeps asking the servers to let this host rejoin whenever that is needed, until the AbortSignal fires.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, random, gossip, isCutOff, serversInGossip } = this.#ports;
    // After a start, ask for the gossip keys until a server with a leader has answered, even if this host is
    // not cut off. The host may have missed the last step of a key rotation, and would otherwise keep
    // accepting the old key.
    const hasReason = () => isCutOff() || (!this.#isConfirmed && serversInGossip().length > 0);
    const backoff = new Backoff({ firstMs: lookMs, random });
    let isDue = true;
    await sleep(clock, lookMs * (0.5 + random.unit()), signal);
    while (!signal.aborted) {
      this.#isInvited = false;
      if (isDue) await this.#attempt(signal);
      await this.#rememberNewServers();
      const hadReason = hasReason();
      if (!hadReason) {
        backoff.reset();
        this.#logged = null;
      }
      const waitMs = hadReason
        ? backoff.nextMs(retryMsMax * scaleFactor(gossip.members().length))
        : alignedMs(clock, lookMs);
      if (!this.#isInvited) await this.#invited.wait(waitMs, signal);
      isDue = (hadReason || this.#isInvited) && hasReason();
    }
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    const { gossip, isCutOff, isOnlyServer, ask, logger } = this.#ports;
    const before = gossip.ring();
    const reply = await ask(signal);
    if (signal.aborted) return;
    if (reply.outcome === 'lockedOut') {
      // The next server that this host finds may be a restored one, which does not know the host until the
      // host has asked.
      if (isCutOff()) this.#isConfirmed = false;
      if ((isCutOff() && !isOnlyServer()) || needsRepair(reply)) this.#log(reply);
      return;
    }
    try {
      // Only take the keys if the keyring has not changed during the request. A key operation that arrived
      // meanwhile is newer than the answer.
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

  /**
   * Saves the addresses of servers that appear in gossip. By the time this host needs to ask again, all the
   * servers that it enrolled with may have been replaced.
   */
  async #rememberNewServers(): Promise<void> {
    const addresses = this.#ports.confirmedServers();
    if (addresses.join() === this.#lastSeenServers) return;
    this.#lastSeenServers = addresses.join();
    await this.#storeServers(addresses, 'add');
  }

  async #storeServers(addresses: readonly string[], how: 'add' | 'replace'): Promise<void> {
    const { readServers, writeServers, confirmedServers, logger } = this.#ports;
    const stored = await readServers();
    const next = [...new Set([...addresses, ...(how === 'add' ? stored : confirmedServers())])];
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
 * Whether the server's gossip keys should replace this host's keys. Normally the newer keyring wins, because
 * the server may be the one that missed a rotation. As an exception, a host that is cut off accepts older
 * keys from a server with a leader, if it cannot gossip with that server using its own keys. This happens
 * after the servers were restored from a backup.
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
