/** The settings, clock and network access with which a `Gossip` instance is created. */
import type { Clock, Endpoint, Random, Send } from '../../../proto/runtime/host.ts';
import type { GossipConfig } from './config.ts';
import type { ErrorGuard } from './error-guard.ts';
import type { GossipEvent } from './gossip-event.ts';
import type { Keyring } from './keyring.ts';
import type { MemberRecord, MemberRecords } from './members/node-records.ts';
import type { ClockTimes } from './serf/snapshot.ts';
import type { Streams } from './stream-transport.ts';

export interface GossipOptions {
  readonly name: string;
  /** The address that other members use: an IP address and a port other than 0. */
  readonly advertise: Endpoint;
  readonly tags: Readonly<Record<string, string>>;
  readonly config: GossipConfig;
  /** The gossip label, or '' for none. Only members with the same label form a cluster. */
  readonly label: string;
  readonly keyring: Keyring;
  readonly clock: Clock;
  readonly random: Random;
  readonly send: Send;
  readonly streams: Streams;
  readonly onEvent: (event: GossipEvent) => void;
  /**
   * Calls `onSaved` when all changes of the keyring so far are on disk, or when the disk has failed or hangs.
   * By default, the keyring is not saved and the call is immediate.
   */
  readonly afterKeysSaved?: (onSaved: () => void) => void;
  /** Runs the code for each packet, stream and timer. By default, exceptions are not caught. */
  readonly guard?: ErrorGuard;
  /** Lamport times from before the restart; older events and queries are not delivered again. */
  readonly lastClocks?: ClockTimes;
  /**
   * The store for the names, addresses and tags of members. Simulations share one store among many agents to
   * save memory. By default, each `Gossip` instance creates its own.
   */
  readonly records?: MemberRecords;
  /** Members that are alive from the start, for simulations that begin with a large cluster. */
  readonly initialMembers?: readonly MemberRecord[];
}
