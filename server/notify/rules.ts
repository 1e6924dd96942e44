/** Chooses the notification rules in use: those from `rollcall apply`, or else those in this server's files. */
import { tryParseJson } from '../../proto/parse/try-parse-json.ts';
import type { Endpoint } from '../../proto/runtime/host.ts';
import { Notifier } from '../../proto/runtime/tasks/notifier.ts';
import { alignedMs } from '../../proto/runtime/tasks/tasks.ts';
import { destinationName, destinationsOf, findAppliedError } from '../../proto/schema/notify/applied.ts';
import type { NotifyConfig } from '../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../proto/schema/notify/config-of.ts';
import type { ReceiverConfig } from '../../proto/schema/notify/receivers.ts';
import type { NotifySettings } from '../../proto/schema/notify/settings.ts';
import type { NotifyFindings } from '../../proto/schema/rpc/notify.ts';
import { choicesInUse, configWith } from '../state/fsm/applied/receiver-choices.ts';
import { storesUnwrittenZones } from '../state/fsm/applied/zones.ts';
import { ruleOf } from '../state/fsm/former-rules.ts';
import type { MessageSettings } from '../state/fsm/notify/message-settings.ts';
import type { State } from '../state/fsm/state.ts';
import { Destinations, type DestinationsPorts } from './applied/destinations.ts';
import { allRules } from './applied/findings.ts';
import { type RulesCopy, SavedCopy, type SavedCopyPorts } from './applied/saved-copy.ts';
import type { NotifyPorts, Receiver } from './notification.ts';

interface RulesPorts extends DestinationsPorts, SavedCopyPorts {
  /** The time zone of this host. It holds until the cluster has stored one. */
  readonly timezone?: string | undefined;
  readonly own: NotifyPorts;
  /** Called when the rules in use have changed, possibly while Raft applies an entry. */
  onChange(): void;
}

/** Interval at which a server checks that it can still use the applied receivers. */
const examineMs = 5_000;

export class NotifyRules implements NotifyPorts {
  readonly #ports: RulesPorts;
  readonly destinations: Destinations;
  readonly #saved: SavedCopy;
  readonly #changed: Notifier;
  /**
   * The receivers that come from `rollcall apply`. A caller may still hold one after the rules have changed.
   */
  readonly #appliedReceivers = new WeakSet<ReceiverConfig>();
  #state: (() => Readonly<State>) | null = null;
  /** The applied rules in use. */
  #current: RulesCopy = { clusterId: '', term: 0, index: 0, source: '' };
  #block: NotifySettings | null = null;
  #config: NotifyConfig | null = null;
  #findings: NotifyFindings | null = null;
  #ofPage: MessageSettings | null = null;
  /** The last result of `config`, whose callers keep what they derive from the same object. */
  #completed: { readonly from: NotifyConfig; readonly key: string; readonly to: NotifyConfig } | null = null;

  constructor(ports: RulesPorts) {
    this.#ports = ports;
    this.destinations = new Destinations(ports);
    this.#saved = new SavedCopy(ports);
    this.#changed = new Notifier(ports.clock);
  }

  get isApplied(): boolean {
    return this.#config !== null;
  }

  /** The JSON of the applied rules, or ''. */
  get source(): string {
    return this.#current.source;
  }

  /**
   * The result of `examine` for the applied rules. Null if there are none, or if they have not been examined
   * yet.
   */
  get findings(): NotifyFindings | null {
    return this.#findings;
  }

  config(): NotifyConfig | null {
    const [applied, own] = [this.#config, this.configInFiles()];
    const config = applied ?? own;
    if (config === null) return null;
    const [{ pageUrl }, timezone] = [this.messageSettings(), this.timezone()];
    const state = this.#state?.();
    const choices = state && ruleOf(state, choicesInUse)(config, this.#current.choices ?? [], state);
    // Until the upgrade is finalized, an applied route without a zone is in UTC.
    const follows = applied === null || ruleOf(this.#state!(), storesUnwrittenZones)();
    const key = JSON.stringify([pageUrl, timezone, [...(choices?.values() ?? [])], follows]);
    if (this.#completed?.from !== config || this.#completed.key !== key) {
      const chosen = choices ? configWith(config, choices) : config;
      const routes = chosen.routes.map((route) =>
        follows && route.hours?.isInClusterZone ? { ...route, hours: { ...route.hours, timezone } } : route,
      );
      const isComplete = pageUrl === config.pageUrl && timezone === 'UTC' && !config.timezone;
      this.#completed = {
        from: config,
        key,
        to: isComplete ? chosen : { ...chosen, routes, pageUrl, timezone },
      };
    }
    return this.#completed.to;
  }

  /** Returns the time zone of the cluster, in which every time of day is meant that names none. */
  timezone(): string {
    return this.timezoneWith(this.#config?.timezone);
  }

  /** Returns the time zone that the cluster has if `applied` is `timezone` in the applied block. */
  timezoneWith(applied: string | undefined): string {
    const written = applied || this.configInFiles()?.timezone || this.#ofPage?.timezone;
    return written || this.#state?.().firstTimezone || (this.#ports.timezone ?? 'UTC');
  }

  /** Returns the address and the time zone in use, and the keys for which a file wins over the web page. */
  messageSettings(): MessageSettings & { readonly fromFile: string[] } {
    const [applied, own] = [this.#config, this.configInFiles()];
    // These two keys of a file are no rules, so the first applied receiver must not undo them.
    const [pageUrl, timezone] = [applied?.pageUrl || own?.pageUrl, applied?.timezone ?? own?.timezone];
    return {
      pageUrl: pageUrl || (this.#ofPage?.pageUrl ?? ''),
      timezone: timezone ?? this.#ofPage?.timezone ?? '',
      fromFile: [...(pageUrl ? ['page_url'] : []), ...(timezone ? ['timezone'] : [])],
    };
  }

  configInFiles(): NotifyConfig | null {
    return this.#ports.own.config();
  }

  async open(clusterId: string, state: () => Readonly<State>): Promise<void> {
    this.#current = await this.#saved.load(clusterId);
    this.#state = state;
    this.reload();
    this.update();
  }

  /**
   * Takes the rules from the replicated state, unless that state is older than the saved copy. Call it after
   * each Raft entry.
   */
  update(): void {
    if (this.#state === null) return;
    const { term, index, appliedNotify: source, receiverChoices: choices, messageSettings } = this.#state();
    if (messageSettings !== this.#ofPage) {
      this.#ofPage = messageSettings;
      this.#ports.onChange();
    }
    const current = this.#current;
    if (index < current.index && term <= current.term) return;
    if (source === current.source) {
      // Comparing a string with itself takes no time, whereas an equal string from a file is compared in
      // full.
      current.source = source;
      if (choices === current.choices) return;
      const before = this.#completed?.to;
      this.#current = { ...current, term, index, choices };
      this.#changed.notify();
      if (before !== undefined && this.config() !== before) this.#ports.onChange();
      return;
    }
    this.#current = { clusterId: current.clusterId, term, index, source, choices };
    this.reload();
    this.#ports.onChange();
  }

  /**
   * Makes new settings for all applied receivers, so that their users read the files of `${file:…}` again.
   */
  reload(): void {
    this.#block = parseApplied(this.#current.source);
    this.#config = this.#block && notifyConfigOf(this.#block);
    this.#findings = null;
    for (const receiver of this.#block?.receivers ?? []) this.#appliedReceivers.add(receiver);
    this.destinations.keepOnly(destinationsOf(this.#block ?? {}));
    this.#changed.notify();
  }

  /** Keeps the saved copy and `findings` up to date until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A snapshot from the leader changes the state without a Raft entry.
      this.update();
      const [current, block] = [this.#current, this.#block];
      await this.#saved.save(current);
      const findings = current.source === '' ? null : await this.examine(block);
      if (current !== this.#current || block !== this.#block) continue;
      this.#findings = findings;
      await this.#changed.wait(alignedMs(this.#ports.clock, examineMs), signal);
    }
  }

  /**
   * Finds what this server could not use of `block`, which is null if `parseApplied` has failed. Nothing is
   * sent.
   */
  async examine(block: NotifySettings | null): Promise<NotifyFindings> {
    const { applied } = this.#ports;
    const hasOwnReceivers = (this.configInFiles()?.receivers.length ?? 0) > 0;
    if (block === null) {
      const reason =
        'the server does not know one of their keys or time zones: use the same versions of rollcall and Node.js on all servers';
      return { files: [], hasOwnReceivers, refused: [[allRules, reason]] };
    }
    const refused: Array<[string, string]> = [];
    for (const each of destinationsOf(block)) {
      const admitted = await (block === this.#block
        ? this.destinations.admit(each)
        : this.destinations.admitInTime(each));
      if ('reason' in admitted) refused.push([destinationName(each), admitted.reason]);
    }
    return { files: applied.files(), hasOwnReceivers, refused };
  }

  async makeReceiver(config: ReceiverConfig): Promise<Receiver> {
    return (this.#appliedReceivers.has(config) ? this.destinations : this.#ports.own).makeReceiver(config);
  }

  /** Returns the servers of the receivers and of the heartbeat that this server can use. */
  async peers(): Promise<Endpoint[]> {
    const { receivers = [], heartbeat } = this.config() ?? {};
    const ofHeartbeat = heartbeat
      ? [{ name: 'heartbeat', type: 'webhook', url: heartbeat.url } as const]
      : [];
    const made = await Promise.all(
      [...receivers, ...ofHeartbeat].map((each) =>
        this.isApplied ? this.destinations.makeUnsaved(each) : this.#ports.own.makeReceiver(each),
      ),
    );
    return made.flatMap((each) => ('reason' in each ? [] : (each.peer?.() ?? [])));
  }

  async ping(url: string): Promise<void> {
    const { own } = this.#ports;
    return (!this.isApplied && url === own.config()?.heartbeat?.url ? own : this.destinations).ping(url);
  }
}

/**
 * Parses the JSON of an applied block. Returns null for '', and if this server cannot read it, for example
 * for lack of a time zone.
 */
export function parseApplied(source: string): NotifySettings | null {
  const block = tryParseJson(source);
  return findAppliedError(block) === null ? (block as NotifySettings) : null;
}
