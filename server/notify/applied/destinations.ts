/**
 * Connects to the receivers and the heartbeat of applied rules. Their author need not be an administrator of
 * this server, so each must first be admitted by the server's `applied_checks`.
 */
import { messageOf } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sharePending } from '../../../proto/runtime/tasks/share-pending.ts';
import {
  destinationName,
  destinationRights,
  type NotifyDestination,
} from '../../../proto/schema/notify/applied.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { redactor } from '../../../proto/secrets/redact.ts';
import type { NotifyPorts, Receiver } from '../notification.ts';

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

export interface DestinationsPorts {
  /** The name of this server. */
  readonly name: string;
  readonly clock: Clock;
  readonly applied: AppliedNotifyPorts;
}

const admitMsMax = 2_000;
const admitStepMs = 20;

/** Whether the destination runs a program or reads a file, which can change while its settings stay the same. */
export function namesFiles(destination: NotifyDestination): boolean {
  return destinationRights(destination).some((right) => ['programs', 'key_files', 'file'].includes(right));
}

export class Destinations {
  readonly #ports: DestinationsPorts;
  readonly #secretsByName = new Map<string, readonly string[]>();
  /**
   * Takes JSON. Repeated calls share one read, because each read that hangs occupies a thread that Raft needs
   * too.
   */
  readonly #admitOnce = sharePending((json: string) => this.#ports.applied.admit(JSON.parse(json)));
  #secrets: readonly string[] = [];

  constructor(ports: DestinationsPorts) {
    this.#ports = ports;
  }

  /** The secrets of the applied rules, which the agent hides in its output. */
  get secrets(): readonly string[] {
    return this.#secrets;
  }

  /** Forgets the secrets of all other destinations. */
  keepOnly(destinations: readonly NotifyDestination[]): void {
    const names = new Set(destinations.map(destinationName));
    for (const name of this.#secretsByName.keys()) if (!names.has(name)) this.#secretsByName.delete(name);
  }

  /**
   * If this server cannot use an applied receiver, each attempt fails with the reason. The notification then
   * stays queued, and the other servers try to send it, as for a receiver that is unreachable.
   */
  async makeReceiver(config: ReceiverConfig): Promise<Receiver> {
    const { name, applied } = this.#ports;
    const make = async () => {
      const admitted = await this.admit(config);
      return 'reason' in admitted ? admitted : applied.makeReceiver(admitted.resolved);
    };
    let made = await make();
    if (!('reason' in made)) return made;
    return {
      // Only the properties of the receiver's type are used, such as `refreshMs`.
      ...(await applied.makeReceiver(config)),
      places: [],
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
    const admitted = await this.admitInTime(config);
    if ('reason' in admitted) return admitted;
    return this.#ports.applied.makeReceiver(admitted.resolved, admitted.secrets);
  }

  /** As `makeUnsaved`, for one request to a heartbeat URL. Returns why it has failed, or null. */
  async pingUnsaved(url: string): Promise<string | null> {
    const admitted = await this.admitInTime({ url });
    if ('reason' in admitted) return admitted.reason;
    const hide = redactor(admitted.secrets);
    return this.#ports.applied.ping(admitted.resolved.url).then(
      () => null,
      (error) => hide(messageOf(error)),
    );
  }

  async ping(url: string): Promise<void> {
    const admitted = await this.admit({ url });
    if ('reason' in admitted) throw new Error(admitted.reason);
    await this.#ports.applied.ping(admitted.resolved.url);
  }

  /** A file that hangs must not hold up the other receivers. */
  admitInTime<Destination extends NotifyDestination>(given: Destination): Promise<Admitted<Destination>> {
    const admitted = this.#admitOnce(JSON.stringify(given));
    if (!namesFiles(given)) return admitted;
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

  /** Admits a destination of the rules in use, and remembers its secrets. */
  async admit<Destination extends NotifyDestination>(given: Destination): Promise<Admitted<Destination>> {
    const admitted = await this.admitInTime(given);
    const name = destinationName(given);
    if ('secrets' in admitted && admitted.secrets.join() !== this.#secretsByName.get(name)?.join()) {
      this.#secretsByName.set(name, admitted.secrets);
      this.#secrets = [...this.#secretsByName.values()].flat();
    }
    return admitted;
  }
}
