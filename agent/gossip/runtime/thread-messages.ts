/**
 * Messages between the main thread and the gossip thread. They are plain data, because threads can only
 * exchange copies.
 */
import { type ErrorCode, ExpectedError, errorCodes } from '../../../proto/errors.ts';
import type { KeyReport, KeyringOperation } from '../../../proto/gossip/keyring-operations.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { PingResult } from '../../../proto/schema/member-report.ts';
import type { GossipConfig, GossipProfileName } from '../core/config.ts';
import { type ErrorGuard, errorGuard } from '../core/error-guard.ts';
import type { GossipEvent } from '../core/gossip-event.ts';
import type { Member, Membership, MembershipChange, UserEvent } from '../core/membership.ts';
import { ListenError } from './listen-error.ts';

export interface GossipSettings {
  readonly name: string;
  /** Address to listen on; port 0 selects a free port. */
  readonly bind: Endpoint;
  /** Address for the other members; port 0 means the port of `bind`. */
  readonly advertise: Endpoint;
  /** This node's gossip tags, at most 512 bytes in total. The tag `id` is the node id. */
  readonly tags: Readonly<Record<string, string>>;
  readonly profile: GossipProfileName;
  /** Overrides settings of the profile. */
  readonly config: Partial<GossipConfig>;
  /**
   * The gossip keys in base64, starting with the primary key. If the list is empty, gossip is not encrypted.
   */
  readonly keys: readonly string[];
  /**
   * Whether this host was enrolled with a join token. Such a host gets its gossip keys from the servers. It
   * therefore refuses Serf's keyring queries, and its error messages must not suggest setting `encrypt`.
   */
  readonly isEnrolled: boolean;
  /**
   * Whether an exception in the code for a gossip message is only reported. Default: true if gossip has its
   * own thread.
   */
  readonly catchesErrors: boolean;
  /** memberlist's label, which separates clusters; '' for none. */
  readonly label: string;
  /** Port to use for addresses that have no port. */
  readonly defaultPort: number;
  /** File with the known members, which are joined again after a restart; null for none. */
  readonly snapshotPath: string | null;
  /**
   * Path of the keyring file (mode 0600), or null for none. If the file exists, it takes precedence over
   * `keys`.
   */
  readonly keyringPath: string | null;
}

/**
 * A change to the gossip keyring that a server has requested. `server` is that server's name, and `key` is in
 * base64. `version` is the logical time of the change, see `Keyring.version`.
 */
export interface KeyringChange {
  readonly operation: Exclude<KeyringOperation, 'list'>;
  readonly key: string;
  readonly version: number;
  readonly server: string;
}

/** Functions that the main thread calls in the gossip thread. */
export interface GossipCalls
  extends Omit<Membership, 'members' | 'member' | 'self' | 'onChange' | 'onUserEvent'> {
  /** Pings a member directly, see `Gossip.ping`. Port 0 stands for the default gossip port. */
  ping(name: string, address: Endpoint): Promise<PingResult>;
  /** Probes a member at once to find out whether its process has ended, see `Gossip.probe`. */
  probe(name: string): Promise<void>;
  /** See `Gossip.limitMembers`. */
  limitMembers(max: number): Promise<void>;
  /** Changes the keyring of this agent only, and stores it. Rejects with BAD_REQUEST. */
  changeKeyring(change: KeyringChange): Promise<void>;
  /**
   * Replaces the whole keyring of this agent only, and stores it. `keys` are in base64, starting with the
   * primary key. Rejects with BAD_REQUEST.
   */
  replaceKeyring(keys: readonly string[], version: number, server: string): Promise<void>;
  /**
   * Runs a key operation on all members with a gossip query. Hosts that were enrolled with a join token
   * refuse such queries, because they get their keys from the servers. `key` is in base64, or '' for `list`.
   */
  keys(operation: KeyringOperation, key: string): Promise<KeyReport>;
}

export type ToThread =
  | { readonly id: number; readonly call: keyof GossipCalls; readonly args: readonly unknown[] }
  /** The main thread's response to a gossip query. A null payload means that no response is sent. */
  | { readonly responseTo: number; readonly payload: Uint8Array | null };

/**
 * The start of the packet with which a restored server invites a client agent; see
 * `agent/link/enrollment/invitations.ts`.
 */
export const invitationPrefix = 'rollcall-invitation-1 ';

/** Reports from the gossip thread that are meant for operators, other than membership changes. */
export type GossipThreadMessage =
  | Extract<
      GossipEvent,
      {
        kind:
          | 'name-taken'
          | 'name-conflict'
          | 'rejected-packets'
          | 'observed-address'
          | 'stall'
          | 'unreachable'
          | 'no-replies';
      }
    >
  /** The main thread was blocked, but not the gossip thread. */
  | { readonly kind: 'main-stall'; readonly stallMs: number }
  /**
   * Keys were added or removed, or the primary key changed. `source` says who requested it, such as "the
   * server s1".
   */
  | {
      readonly kind: 'keyring-changed';
      readonly before: GossipKeys;
      readonly after: GossipKeys;
      readonly source: string;
    }
  /** A packet that begins with `invitationPrefix` has arrived. Its signature is not verified yet. */
  | { readonly kind: 'invitation'; readonly text: string }
  /** Incoming TCP streams were closed because a limit was reached. */
  | { readonly kind: 'refused'; readonly message: string }
  /** An exception was caught, see `GossipSettings.catchesErrors`. */
  | { readonly kind: 'error'; readonly stack: string }
  /** Messages for the main thread were dropped, because too many were waiting. */
  | { readonly kind: 'overload' }
  /** The snapshot or the keyring could not be written. */
  | { readonly kind: 'disk'; readonly message: string };

/** The current gossip keys, the primary key first; empty without encryption. */
export type GossipKeys = readonly Uint8Array[];

/** A copy of the keyring of the gossip thread; see `Keyring`. */
export interface KeyringCopy {
  readonly keys: GossipKeys;
  readonly version: number;
}

export type FromThread =
  | { readonly ready: { readonly local: Endpoint; readonly self: Member; readonly ring: KeyringCopy } }
  | { readonly failed: WireError }
  /** An urgent result may overtake earlier changes of members. */
  | { readonly id: number; readonly result: unknown; readonly isUrgent: boolean }
  | { readonly id: number; readonly error: WireError }
  | { readonly change: MembershipChange }
  | { readonly member: Member }
  | { readonly userEvent: UserEvent }
  /** The keyring has changed. */
  | { readonly ring: KeyringCopy }
  | { readonly query: number; readonly name: string; readonly payload: Uint8Array; readonly from: string }
  | { readonly message: GossipThreadMessage };

/** One end of the connection between the threads. */
export interface ThreadChannel<Out, In> {
  post(message: Out): void;
  onMessage(listener: (message: In) => void): void;
}

/** An expected error as plain data. */
export interface WireError {
  readonly code: string;
  readonly message: string;
}

/**
 * Converts an expected error to plain data for the other thread. Any other error is rethrown, which crashes
 * the agent.
 */
export function serializeError(error: unknown): WireError {
  if (error instanceof ExpectedError || error instanceof ListenError) {
    return { code: error.code, message: error.message };
  }
  throw error;
}

export function deserializeError({ code, message }: WireError): Error {
  if (errorCodes.includes(code as ErrorCode)) return new ExpectedError(code as ErrorCode, message);
  return Object.assign(new Error(message), { name: 'ListenError', code });
}

const stackLengthMax = 2_000;

/** Returns the guard of either thread, which passes caught exceptions to `report`. */
export function reportingGuard(
  { catchesErrors }: GossipSettings,
  report: (message: GossipThreadMessage) => void,
): ErrorGuard {
  if (!catchesErrors) return errorGuard();
  return errorGuard((error) => {
    const stack = String(error instanceof Error ? error.stack : error);
    report({ kind: 'error', stack: stack.slice(0, stackLengthMax) });
  });
}
