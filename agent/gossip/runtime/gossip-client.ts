/**
 * The main thread's interface to the gossip thread. `members` and `self` read a local copy that the gossip
 * thread keeps up to date. The other calls send a message to the gossip thread and wait for its response.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import type { Coordinate } from '../../../proto/gossip/serf/coordinate.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import { runsFromSources } from '../../program-files.ts';
import type { Member, Membership, MembershipChange, UserEvent } from '../core/membership.ts';
import { acknowledgingListener } from './flow-control.ts';
import type { GossipHostPorts } from './gossip-host.ts';
import { startHeartbeat } from './main-thread-watchdog.ts';
import { takeThread } from './new-thread.ts';
import {
  deserializeError,
  type FromThread,
  type GossipCalls,
  type GossipSettings,
  type GossipThreadMessage,
  type KeyringCopy,
  reportingGuard,
  type ThreadChannel,
  type ToThread,
} from './thread-messages.ts';

export type { GossipThreadMessage } from './thread-messages.ts';

import type { ErrorGuard } from '../core/error-guard.ts';

export interface GossipStart extends Partial<GossipSettings> {
  readonly name: string;
  readonly bind: Endpoint;
  /** Runs gossip in the calling thread, for tests. */
  readonly inProcess?: boolean;
}

/** Returns the response to a gossip query, or null for an unknown query. */
export type QueryListener = (query: { name: string; payload: Uint8Array; from: string }) => Uint8Array | null;

export interface GossipMembership extends Membership, GossipCalls {
  /** The address that gossip listens on. */
  readonly local: Endpoint;
  onMessage(listener: (message: GossipThreadMessage) => void): () => void;
  onQuery(listener: QueryListener): () => void;
  onSuspect(listener: (member: Member) => void): () => void;
  /** The current keyring, the primary key first. */
  ring(): KeyringCopy;
}

/**
 * Imported lazily, because the main thread does not need the gossip core when gossip runs in its own thread.
 */
export const loadGossipHost = lazyImport(() => import('./gossip-host.ts'));

/** Options with which the simulator runs gossip in the calling thread, on a simulated host. */
export interface InProcess {
  readonly ports: GossipHostPorts;
  /** Runs the callback later, never within this call. */
  defer(run: () => void): void;
}

/** Starts gossip, normally in its own thread. Rejects with a `ListenError` or an `ExpectedError`. */
export async function startGossip(options: GossipStart, inProcess?: InProcess): Promise<GossipMembership> {
  const isInProcess = options.inProcess || inProcess !== undefined || runsFromSources;
  const settings: GossipSettings = {
    name: options.name,
    bind: options.bind,
    advertise: options.advertise ?? { host: options.bind.host, port: 0 },
    tags: options.tags ?? {},
    profile: options.profile ?? 'lan',
    config: options.config ?? {},
    keys: options.keys ?? [],
    isEnrolled: options.isEnrolled ?? false,
    catchesErrors: options.catchesErrors ?? !isInProcess,
    label: options.label ?? '',
    // As in Consul, addresses without a port use the port of this agent.
    defaultPort: options.defaultPort ?? (options.bind.port || 8301),
    snapshotPath: options.snapshotPath ?? null,
    keyringPath: options.keyringPath ?? null,
  };
  const thread = isInProcess ? startInProcess(settings, inProcess) : startWorker(settings);
  return await GossipClient.connect(thread, settings);
}

interface Thread {
  readonly channel: ThreadChannel<ToThread, FromThread>;
  end(): Promise<void>;
}

function startWorker(settings: GossipSettings): Thread {
  const heartbeats = new Int32Array(new SharedArrayBuffer(4));
  const worker = takeThread();
  worker.postMessage({ settings, heartbeats });
  // Crash the agent: an error that no guard has caught has ended the gossip thread, and the agent cannot run
  // without gossip.
  worker.on('error', (error) => {
    throw error;
  });
  const stopHeartbeat = startHeartbeat(heartbeats);
  return {
    channel: {
      post: (message) => worker.postMessage(message),
      onMessage: (listener) => {
        worker.on(
          'message',
          acknowledgingListener(hostClock(), listener, (ack) => worker.postMessage(ack)),
        );
      },
    },
    end: async () => {
      stopHeartbeat();
      await worker.terminate();
    },
  };
}

function startInProcess(settings: GossipSettings, inProcess?: InProcess): Thread {
  let toThread: (message: ToThread) => void = () => {};
  let fromThread: (message: FromThread) => void = () => {};
  const later = (run: () => void) => void (inProcess?.defer ?? setImmediate)(run);
  const channel: ThreadChannel<FromThread, ToThread> = {
    post: (message) => later(() => fromThread(message)),
    onMessage: (listener) => {
      toThread = listener;
    },
  };
  void Promise.resolve(loadGossipHost()).then(({ GossipHost }) =>
    GossipHost.start(channel, settings, inProcess?.ports),
  );
  return {
    channel: {
      post: (message) => later(() => toThread(message)),
      onMessage: (listener) => {
        fromThread = listener;
      },
    },
    end: async () => {},
  };
}

interface PendingCall {
  resolve(result: never): void;
  reject(error: Error): void;
}

class GossipClient implements GossipMembership {
  readonly local: Endpoint;
  readonly #thread: Thread;
  readonly #members = new Map<string, Member>();
  #list: readonly Member[] | null = null;
  readonly #guard: ErrorGuard;
  readonly #selfName: string;
  readonly #pendingCalls = new Map<number, PendingCall>();
  readonly #changeListeners = new Set<(change: MembershipChange) => void>();
  readonly #eventListeners = new Set<(event: UserEvent) => void>();
  readonly #messageListeners = new Set<(message: GossipThreadMessage) => void>();
  readonly #queryListeners = new Set<QueryListener>();
  readonly #suspectListeners = new Set<(member: Member) => void>();
  #ring: KeyringCopy;
  #coordinates: Promise<ReadonlyMap<string, Coordinate>> | null = null;
  #calls = 0;
  #stopping: Promise<void> | null = null;

  constructor(
    thread: Thread,
    settings: GossipSettings,
    { local, self, ring }: Extract<FromThread, { ready: unknown }>['ready'],
  ) {
    this.#thread = thread;
    this.#guard = reportingGuard(settings, (message) => this.#receive({ message }));
    this.local = local;
    this.#selfName = self.name;
    this.#ring = ring;
    this.#members.set(self.name, self);
  }

  static connect(thread: Thread, settings: GossipSettings): Promise<GossipClient> {
    return new Promise((resolve, reject) => {
      let client: GossipClient | null = null;
      thread.channel.onMessage((message) => {
        if ('ready' in message) {
          client = new GossipClient(thread, settings, message.ready);
          resolve(client);
        } else if ('failed' in message) {
          void thread.end();
          reject(deserializeError(message.failed));
        } else if (client !== null) client.#receive(message);
      });
    });
  }

  member(name: string): Member | undefined {
    return this.#members.get(name);
  }

  members(): readonly Member[] {
    this.#list ??= [...this.#members.values()];
    return this.#list;
  }

  self(): Member {
    return this.#members.get(this.#selfName)!;
  }

  ring(): KeyringCopy {
    return this.#ring;
  }

  onChange(listener: (change: MembershipChange) => void): () => void {
    return subscribe(this.#changeListeners, listener);
  }

  onUserEvent(listener: (event: UserEvent) => void): () => void {
    return subscribe(this.#eventListeners, listener);
  }

  onMessage(listener: (message: GossipThreadMessage) => void): () => void {
    return subscribe(this.#messageListeners, listener);
  }

  onQuery(listener: QueryListener): () => void {
    return subscribe(this.#queryListeners, listener);
  }

  onSuspect(listener: (member: Member) => void): () => void {
    return subscribe(this.#suspectListeners, listener);
  }

  readonly ping = this.#inThread('ping');
  readonly limitMembers = this.#inThread('limitMembers');
  readonly probe = this.#inThread('probe');
  readonly join = this.#inThread('join');
  readonly leave = this.#inThread('leave');
  readonly forceLeave = this.#inThread('forceLeave');
  readonly setTags = this.#inThread('setTags');
  readonly fireEvent = this.#inThread('fireEvent');
  readonly query = this.#inThread('query');
  readonly keys = this.#inThread('keys');
  readonly changeKeyring = this.#inThread('changeKeyring');
  readonly replaceKeyring = this.#inThread('replaceKeyring');
  readonly stats = this.#inThread('stats');

  coordinates(): Promise<ReadonlyMap<string, Coordinate>> {
    // Concurrent requests share one call, because copying the coordinates of 5,000 members from the gossip
    // thread takes milliseconds.
    this.#coordinates ??= this.#inThread('coordinates')().finally(() => {
      this.#coordinates = null;
    });
    return this.#coordinates;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    await this.#call('stop', []);
    await this.#thread.end();
    for (const { reject } of this.#pendingCalls.values()) reject(new ExpectedError('STOPPING'));
    this.#pendingCalls.clear();
  }

  /** Returns a function that calls the function with this name in the gossip thread. */
  #inThread<Name extends keyof GossipCalls>(name: Name): GossipCalls[Name] {
    return ((...args: unknown[]) => this.#call(name, args)) as GossipCalls[Name];
  }

  #call(call: keyof GossipCalls, args: readonly unknown[]): Promise<never> {
    if (this.#stopping !== null) return Promise.reject(new ExpectedError('STOPPING'));
    this.#calls += 1;
    const id = this.#calls;
    return new Promise((resolve, reject) => {
      this.#pendingCalls.set(id, { resolve, reject });
      this.#thread.channel.post({ id, call, args });
    });
  }

  #receive(message: FromThread): void {
    if ('change' in message) this.#onChange(message.change);
    else if ('member' in message) this.#onMember(message.member);
    else if ('userEvent' in message) this.#notify(this.#eventListeners, message.userEvent);
    else if ('ring' in message) this.#ring = message.ring;
    else if ('message' in message) this.#onReport(message.message);
    else if ('query' in message) this.#respond(message);
    else if ('id' in message) this.#settle(message);
  }

  #notify<Value>(listeners: ReadonlySet<(value: Value) => void>, value: Value): void {
    for (const listener of listeners) this.#guard(() => listener(value));
  }

  #onReport(report: GossipThreadMessage): void {
    // The guard would report an exception to the same listener again, without end.
    if (report.kind === 'error') for (const listener of this.#messageListeners) listener(report);
    else this.#notify(this.#messageListeners, report);
  }

  #onMember(member: Member): void {
    this.#members.set(member.name, member);
    this.#list = null;
    if (member.state === 'suspect') this.#notify(this.#suspectListeners, member);
  }

  #onChange(change: MembershipChange): void {
    if (change.kind === 'reaped') this.#members.delete(change.member.name);
    else this.#members.set(change.member.name, change.member);
    this.#list = null;
    this.#notify(this.#changeListeners, change);
  }

  #respond({ query, name, payload, from }: Extract<FromThread, { query: number }>): void {
    let response: Uint8Array | null = null;
    for (const listener of this.#queryListeners)
      response ??= this.#guard(() => listener({ name, payload, from })) ?? null;
    this.#thread.channel.post({ responseTo: query, payload: response });
  }

  #settle(message: Extract<FromThread, { id: number }>): void {
    const pending = this.#pendingCalls.get(message.id);
    this.#pendingCalls.delete(message.id);
    if ('error' in message) pending?.reject(deserializeError(message.error));
    else pending?.resolve(message.result as never);
  }
}

function subscribe<T>(listeners: Set<T>, listener: T): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
