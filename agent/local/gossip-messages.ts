/**
 * Handles the gossip thread's reports other than membership changes. It logs them, records events, and sets
 * the agent's built-in checks for a blocked main thread or a name conflict.
 */

import { createHash } from 'node:crypto';
import type { JournalDraft } from '../../proto/schema/journal.ts';
import type { ConflictingNode } from '../gossip/core/gossip-event.ts';
import type { GossipThreadMessage } from '../gossip/runtime/thread-messages.ts';
import { type NameConflictPorts, reportNameConflict, reportSecondAgent } from './name-conflict.ts';

type EventDraft = Extract<JournalDraft, { kind: 'event' }>;

/**
 * If the gossip thread was blocked for at least this long, a warning is logged. Shorter pauses are normal on
 * a busy host.
 */
const stallWarningMs = 1_000;
const observedAddressesMax = 16;
/**
 * Maximum number of characters that are logged of the name of whoever requested a gossip key change. The
 * sender of a gossip query can put any text there.
 */
const sourceLengthMax = 200;
/**
 * Minimum time between two reports of one kind. Other hosts can cause these reports, and could otherwise
 * flood the log with false addresses or dropped messages, and the event log with claims to this node's name.
 */
const reportPauseMs = 60_000;

/**
 * An address from which another member receives this agent's packets, although this agent advertises a
 * different address.
 */
export interface ObservedAddress {
  readonly address: string;
  /** The member that last reported the address, and the time of that report in Unix milliseconds. */
  readonly by: string;
  readonly atWallMs: number;
}

export interface GossipThreadMessagesPorts extends NameConflictPorts {
  /** Whether this host is enrolled. A name conflict in gossip then proves nothing. Default: false. */
  readonly isEnrolled?: boolean;
  /** Called when a running agent with another node id has this node's name. This agent must then stop. */
  onNameTaken(message: string): void;
}

export class GossipThreadMessages {
  readonly #ports: GossipThreadMessagesPorts;
  readonly #observedAddresses = new Map<string, ObservedAddress>();
  readonly #reportedMs = new Map<string, number>();

  constructor(ports: GossipThreadMessagesPorts) {
    this.#ports = ports;
  }

  receive(message: GossipThreadMessage): void {
    const { logger, checks, isEnrolled, nameAdvice } = this.#ports;
    switch (message.kind) {
      case 'name-taken': {
        const { name, address, id } = message.other;
        this.#ports.onNameTaken(
          `the node name ${name} is in use by another agent at ${address} (node id ${id || 'unknown'}): ${nameAdvice}`,
        );
        return;
      }
      case 'name-conflict':
        if (isEnrolled) this.#onNameClaim(message.other);
        else this.reportSecondAgent(message.other);
        return;
      case 'rejected-packets': {
        const { reasons, sources } = message.report;
        const total = Object.values(reasons).reduce((sum, count) => sum + count, 0);
        logger.warn(
          'dropped gossip packets that could not be decrypted or decoded (wrong key or another cluster)',
          { reasons, sources },
        );
        this.#record('security.rejected', `dropped ${total} foreign gossip packets and streams`, {
          Reasons: { ...reasons },
          Sources: sources.map(({ host, count }) => ({ Host: host, Count: count })),
        });
        return;
      }
      case 'keyring-changed': {
        const [before, after] = [message.before.map(fingerprintOf), message.after.map(fingerprintOf)];
        const text = `${describeKeyChange(before, after)}, at the request of ${message.source.slice(0, sourceLengthMax)}`;
        logger.info(text);
        this.#record('security.keyring_changed', text, { Before: before, After: after });
        return;
      }
      case 'observed-address':
        this.#onObservedAddress(message.address, message.by);
        return;
      case 'stall':
        logger[message.stallMs >= stallWarningMs ? 'warn' : 'debug'](
          `the gossip thread was blocked for ${message.stallMs.toFixed(0)} ms`,
        );
        return;
      case 'main-stall': {
        const { stallMs } = message;
        const text = `the main thread of this agent was blocked for ${(stallMs / 1000).toFixed(1)} s`;
        logger.warn(text);
        this.#record('agent.stalled', text, { StallMs: Math.round(stallMs) });
        checks.report('stalled', text);
        return;
      }
      case 'error':
        if (this.#mayReport('error'))
          logger.error('dropped a gossip message because of a bug in rollcall; please report it', {
            stack: message.stack,
          });
        return;
      case 'overload':
        if (this.#mayReport('overload'))
          logger.warn(
            'dropped gossip events, queries or reports that arrived faster than this agent can handle them',
          );
        return;
      case 'refused':
        logger.warn(message.message);
        return;
      case 'disk':
        logger.error(message.message);
        return;
    }
  }

  /** Reports that a second agent runs with this node's name. */
  reportSecondAgent(other: ConflictingNode): void {
    reportSecondAgent(this.#ports, other);
  }

  #mayReport(kind: GossipThreadMessage['kind']): boolean {
    const nowMs = this.#ports.clock.nowMs();
    if (nowMs - (this.#reportedMs.get(kind) ?? Number.NEGATIVE_INFINITY) < reportPauseMs) return false;
    this.#reportedMs.set(kind, nowMs);
    return true;
  }

  #onNameClaim(other: ConflictingNode): void {
    const { checks, logger } = this.#ports;
    if (!this.#mayReport('name-conflict')) return;
    const text = `gossip says that an agent at ${other.address} also uses the node name ${other.name}. Any host with the gossip key can say that, so this agent keeps running. If that address is not a copy of this host, find the host that sends it, revoke that host, and run \`rollcall keyring rotate\``;
    logger.warn(text);
    // Gossip must not replace the report of a real copy.
    if (!checks.hasSecondAgent()) reportNameConflict(this.#ports, other, text, { source: 'gossip' });
  }

  /** Returns the addresses from which other members see this agent's packets, most recently reported last. */
  observedAddresses(): ObservedAddress[] {
    return [...this.#observedAddresses.values()];
  }

  /**
   * Remembers that the member `by` receives this agent's packets from `address` instead of the advertised
   * address. Only new addresses are logged, because every member repeats its report every few minutes.
   */
  #onObservedAddress(address: string, by: string): void {
    const { clock, logger } = this.#ports;
    const isKnown = this.#observedAddresses.delete(address);
    if (!isKnown && this.#mayReport('observed-address')) {
      logger.warn(
        `${by} receives gossip of this agent from ${address}, which is not the advertised address: this host is behind NAT, or advertise_addr is wrong`,
      );
    }
    this.#observedAddresses.set(address, { address, by, atWallMs: clock.wallMs() });
    const [oldest] = this.#observedAddresses.keys();
    if (this.#observedAddresses.size > observedAddressesMax) this.#observedAddresses.delete(oldest!);
  }

  #record(event: EventDraft['event'], output: string, evidence: EventDraft['evidence']): void {
    this.#ports.record({
      kind: 'event',
      observedAtWallMs: this.#ports.clock.wallMs(),
      event,
      output,
      evidence,
    });
  }
}

/** Names a key without revealing it: the first 8 hexadecimal digits of its SHA-256. */
function fingerprintOf(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 8);
}

/**
 * Describes a keyring change for the log. Both lists contain key fingerprints, starting with the primary key.
 */
function describeKeyChange(before: readonly string[], after: readonly string[]): string {
  const steps = [
    ...after.filter((key) => !before.includes(key)).map((key) => `installed the gossip key ${key}`),
    ...(after[0] === before[0] ? [] : [`made ${after[0]} the primary gossip key`]),
    ...before.filter((key) => !after.includes(key)).map((key) => `removed the gossip key ${key}`),
  ];
  return steps.join(', ') || 'changed the order of the gossip keys';
}
