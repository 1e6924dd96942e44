import * as z from 'zod';
import { messageOf } from '../../proto/errors.ts';
import { tryParseJson } from '../../proto/parse/try-parse-json.ts';
import type { Clock, Disk } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import { readJson, writeJsonAtomically } from '../../proto/runtime/store/atomic-file.ts';
import { Notifier } from '../../proto/runtime/tasks/notifier.ts';
import { sharePending } from '../../proto/runtime/tasks/share-pending.ts';
import { alignedMs } from '../../proto/runtime/tasks/tasks.ts';
import {
  destinationName,
  destinationRights,
  destinationsOf,
  findAppliedError,
  type NotifyDestination,
} from '../../proto/schema/notify/applied.ts';
import { withoutRest } from '../../proto/schema/notify/audience.ts';
import type { NotifyConfig } from '../../proto/schema/notify/config.ts';
import { notifyConfigOf } from '../../proto/schema/notify/config-of.ts';
import type { ReceiverConfig } from '../../proto/schema/notify/receivers.ts';
import type { NotifySettings } from '../../proto/schema/notify/settings.ts';
import type { NotifyFindings } from '../../proto/schema/rpc/notify.ts';
import { redactor } from '../../proto/secrets/redact.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import type { MessageSettings } from '../state/fsm/notify/message-settings.ts';
import type { State } from '../state/fsm/state.ts';
import type { NotifyPorts, Peer, Receiver } from './notification.ts';
import { stillLimited } from './records/limited-receivers.ts';

/** A receiver or the heartbeat with its references resolved, or the reason why this server cannot use it. */
export type Admitted<Destination> =
  { readonly resolved: Destination; readonly secrets: readonly string[] } | { readonly reason: string };

/**
 * What the agent provides for applied rules. `makeReceiver` and `ping` connect only to the addresses that the
 * server allows.
 */
export interface AppliedNotifyPorts extends Pick<NotifyPorts, 'ping'> {
  /** The receiver hides `secrets` in its results, in addition to the secrets that the agent knows. */
  makeReceiver(config: ReceiverConfig, secrets?: readonly string[]): Promise<Receiver>;
  /** Returns the paths of the configuration files that have notification rules. */
  files(): readonly string[];
  admit<Destination extends NotifyDestination>(given: Destination): Promise<Admitted<Destination>>;
}

interface RulesPorts {
  readonly name: string;
  /** The time zone of this host. It holds until the cluster has stored one. */
  readonly timezone?: string | undefined;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly dataDir: string;
  readonly logger: Logger;
  readonly own: NotifyPorts;
  readonly applied: AppliedNotifyPorts;
  /** Called when the rules in use have changed, possibly while Raft applies an entry. */
  onChange(): void;
}

const savedCopy = z.object({
  clusterId: z.string(),
  term: z.number(),
  index: z.number(),
  source: z.string(),
});
/** Interval at which a server checks that it can still use the applied receivers. */
const examineMs = 5_000;
const admitMsMax = 2_000;
const admitStepMs = 20;
/** A receiver that needs none of these rights names no file. */
const fileRights = ['programs', 'key_files', 'file'];
/** The name in `NotifyFindings.refused` if a server cannot read the block, and therefore uses its files. */
export const allRules = 'the applied rules';

export class NotifyRules implements NotifyPorts {
  readonly #ports: RulesPorts;
  readonly #path: string;
  readonly #changed: Notifier;
  /**
   * The receivers that come from `rollcall apply`. A caller may still hold one after the rules have changed.
   */
  readonly #appliedReceivers = new WeakSet<ReceiverConfig>();
  readonly #secretsByName = new Map<string, readonly string[]>();
  /**
   * Takes JSON. Repeated calls share one read, because each read that hangs occupies a thread that Raft needs
   * too.
   */
  readonly #admitOnce = sharePending((json: string) => this.#ports.applied.admit(JSON.parse(json)));
  #secrets: readonly string[] = [];
  #state: (() => Readonly<State>) | null = null;
  /** The applied rules in use, with the position in the Raft log at which this server got them. */
  #current = { clusterId: '', term: 0, index: 0, source: '' };
  #savedSource = '';
  #block: NotifySettings | null = null;
  #config: NotifyConfig | null = null;
  #findings: NotifyFindings | null = null;
  #ofPage: MessageSettings | null = null;
  /** The last result of `config`, whose callers keep what they derive from the same object. */
  #completed: { readonly from: NotifyConfig; readonly key: string; readonly to: NotifyConfig } | null = null;

  constructor(ports: RulesPorts) {
    this.#ports = ports;
    this.#path = `${ports.dataDir}/applied-notify.json`;
    this.#changed = new Notifier(ports.clock);
  }

  get isApplied(): boolean {
    return this.#config !== null;
  }

  /** The JSON of the applied rules, or ''. */
  get source(): string {
    return this.#current.source;
  }

  /** The secrets of the applied rules, which the agent hides in its output. */
  get secrets(): readonly string[] {
    return this.#secrets;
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
    const limited = this.#limitedIn(config);
    const key = JSON.stringify([pageUrl, timezone, limited]);
    if (pageUrl === config.pageUrl && timezone === 'UTC' && !config.timezone && limited.length === 0)
      return config;
    if (this.#completed?.from !== config || this.#completed.key !== key) {
      const routes = withoutRest(config.routes, limited).map((route) =>
        route.hours?.isInClusterZone ? { ...route, hours: { ...route.hours, timezone } } : route,
      );
      this.#completed = { from: config, key, to: { ...config, routes, pageUrl, timezone } };
    }
    return this.#completed.to;
  }

  /** Returns the receivers and routes that would be in use with this block. */
  configOf(block: NotifySettings): NotifyConfig {
    const config = notifyConfigOf(block);
    return { ...config, routes: withoutRest(config.routes, this.#limitedIn(config)) };
  }

  #limitedIn(config: NotifyConfig): string[] {
    return this.#state === null ? [] : stillLimited(this.#state(), config);
  }

  /** Returns the time zone of the cluster, in which every time of day is meant that names none. */
  timezone(): string {
    return (
      this.messageSettings().timezone || this.#state?.().firstTimezone || (this.#ports.timezone ?? 'UTC')
    );
  }

  /** Returns the address and the time zone in use, and the keys for which a file wins over the web page. */
  messageSettings(): MessageSettings & { readonly fromFile: string[] } {
    const [applied, own] = [this.#config, this.configInFiles()];
    // `page_url` in a file is no rule, so the first applied receiver must not remove the links from messages.
    const [pageUrl, timezone] = [applied?.pageUrl || own?.pageUrl, (applied ?? own)?.timezone];
    return {
      pageUrl: pageUrl || (this.#ofPage?.pageUrl ?? ''),
      timezone: timezone ?? this.#ofPage?.timezone ?? '',
      fromFile: [...(pageUrl ? ['page_url'] : []), ...(timezone ? ['timezone'] : [])],
    };
  }

  configInFiles(): NotifyConfig | null {
    return this.#ports.own.config();
  }

  /** Loads the saved copy. A damaged copy is ignored, because the Raft log has the rules too. */
  async open(clusterId: string, state: () => Readonly<State>): Promise<void> {
    const { data } = savedCopy.safeParse(await readJson(this.#ports.disk, this.#path).catch(() => null));
    this.#current = data?.clusterId === clusterId ? data : { clusterId, term: 0, index: 0, source: '' };
    this.#savedSource = this.#current.source;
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
    const { term, index, appliedNotify: source, messageSettings } = this.#state();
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
      return;
    }
    this.#current = { clusterId: current.clusterId, term, index, source };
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
    const names = new Set(destinationsOf(this.#block ?? {}).map(destinationName));
    for (const name of this.#secretsByName.keys()) if (!names.has(name)) this.#secretsByName.delete(name);
    this.#changed.notify();
  }

  /** Keeps the saved copy and `findings` up to date until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A snapshot from the leader changes the state without a Raft entry.
      this.update();
      const [current, block] = [this.#current, this.#block];
      await this.#save();
      const findings = current.source === '' ? null : await this.examine(block);
      if (current !== this.#current || block !== this.#block) continue;
      this.#findings = findings;
      await this.#changed.wait(alignedMs(this.#ports.clock, examineMs), signal);
    }
  }

  async #save(): Promise<void> {
    const current = this.#current;
    if (current.source === this.#savedSource) return;
    try {
      await writeJsonAtomically(this.#ports.disk, this.#path, current);
      this.#savedSource = current.source;
    } catch (error) {
      this.#ports.logger.warn(`cannot save a copy of the applied notification rules: ${messageOf(error)}`);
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
      const admitted = await (block === this.#block ? this.#admit(each) : this.#admitInTime(each));
      if ('reason' in admitted) refused.push([destinationName(each), admitted.reason]);
    }
    return { files: applied.files(), hasOwnReceivers, refused };
  }

  /**
   * If this server cannot use an applied receiver, each attempt fails with the reason. The notification then
   * stays queued, and the other servers try to send it, as for a receiver that is unreachable.
   */
  async makeReceiver(config: ReceiverConfig): Promise<Receiver> {
    const { name, own, applied } = this.#ports;
    if (!this.#appliedReceivers.has(config)) return own.makeReceiver(config);
    const make = async () => {
      const admitted = await this.#admit(config);
      return 'reason' in admitted ? admitted : applied.makeReceiver(admitted.resolved);
    };
    let made = await make();
    if (!('reason' in made)) return made;
    return {
      // Only the properties of the receiver's type are used, such as `refreshMs`.
      ...(await applied.makeReceiver(config)),
      async send(notification, signal) {
        if ('reason' in made) made = await make();
        return 'reason' in made
          ? { kind: 'retry', reason: `server ${name} cannot use this receiver, because ${made.reason}` }
          : made.send(notification, signal);
      },
    };
  }

  /**
   * Makes a receiver that is not stored, with the limits of an applied one, or says why that is impossible.
   */
  async makeUnsaved(config: ReceiverConfig): Promise<Receiver | { readonly reason: string }> {
    const admitted = await this.#admitInTime(config);
    if ('reason' in admitted) return admitted;
    return this.#ports.applied.makeReceiver(admitted.resolved, admitted.secrets);
  }

  /** Returns the servers of the receivers and of the heartbeat that this server can use. */
  async peers(): Promise<Peer[]> {
    const { receivers = [], heartbeat } = this.config() ?? {};
    const ofHeartbeat = heartbeat
      ? [{ name: 'heartbeat', type: 'webhook', url: heartbeat.url } as const]
      : [];
    const made = await Promise.all(
      [...receivers, ...ofHeartbeat].map((each) =>
        this.isApplied ? this.makeUnsaved(each) : this.#ports.own.makeReceiver(each),
      ),
    );
    return made.flatMap((each) => ('reason' in each ? [] : (each.peer?.() ?? [])));
  }

  /** As `makeUnsaved`, for one request to a heartbeat URL. Returns why it has failed, or null. */
  async pingUnsaved(url: string): Promise<string | null> {
    const admitted = await this.#admitInTime({ url });
    if ('reason' in admitted) return admitted.reason;
    const hide = redactor(admitted.secrets);
    return this.#ports.applied.ping(admitted.resolved.url).then(
      () => null,
      (error) => hide(messageOf(error)),
    );
  }

  async ping(url: string): Promise<void> {
    const { own, applied } = this.#ports;
    if (!this.isApplied && url === own.config()?.heartbeat?.url) return own.ping(url);
    const admitted = await this.#admit({ url });
    if ('reason' in admitted) throw new Error(admitted.reason);
    await applied.ping(admitted.resolved.url);
  }

  /** A file that hangs must not hold up the other receivers. */
  #admitInTime<Destination extends NotifyDestination>(given: Destination): Promise<Admitted<Destination>> {
    const admitted = this.#admitOnce(JSON.stringify(given));
    if (!destinationRights(given).some((right) => fileRights.includes(right))) return admitted;
    return new Promise((resolve, reject) => {
      const { clock } = this.#ports;
      const reason = `reading its files takes more than ${admitMsMax / 1_000} s`;
      // A machine that lacks CPU time takes longer for these steps, as it does for the files.
      const step = (leftMs: number): void => {
        if (leftMs <= 0) resolve({ reason });
        else timer = clock.after(admitStepMs, () => step(leftMs - admitStepMs));
      };
      let timer = clock.after(0, () => step(admitMsMax));
      void admitted.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  async #admit<Destination extends NotifyDestination>(given: Destination): Promise<Admitted<Destination>> {
    const admitted = await this.#admitInTime(given);
    const name = destinationName(given);
    if ('secrets' in admitted && admitted.secrets.join() !== this.#secretsByName.get(name)?.join()) {
      this.#secretsByName.set(name, admitted.secrets);
      this.#secrets = [...this.#secretsByName.values()].flat();
    }
    return admitted;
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

/** Returns one text for each finding, worded to follow "On SERVER, ". */
export function findingTexts({ refused, files }: NotifyFindings): string[] {
  const texts = refused.map(([name, reason]) => `${name} cannot be used, because ${reason}`);
  if (files.length === 0) return texts;
  return [
    ...texts,
    `\`notify\` in ${joinNames(files)} is ignored, because the applied rules win: remove it there and run \`rollcall reload\``,
  ];
}
