/**
 * Reloads when configuration files change (`auto_reload_config`). It polls every two seconds instead of using
 * inotify, because that also works for symlinks that are replaced as a whole, as in containers. A change
 * counts when two polls in a row see the same files, so that the agent does not load a file that is still
 * being written.
 */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';

const pollMs = 2_000;

export interface AutoReloadPorts {
  readonly clock: Clock;
  /** Returns a fingerprint of the configuration files, which changes whenever the files change. */
  signature(): Promise<string>;
  onChange(): void;
}

interface Polling {
  timer: Timer | null;
  /** Fingerprint of the configuration files when they were last loaded. */
  known: string | null;
  /** Fingerprint of the configuration files at the last poll. */
  seen: string | null;
}

export class AutoReload {
  readonly #ports: AutoReloadPorts;
  #polling: Polling | null = null;

  constructor(ports: AutoReloadPorts) {
    this.#ports = ports;
  }

  /** Turns polling on or off. Changes made to the files while it is off do not trigger a reload later. */
  set(on: boolean): void {
    if (on === (this.#polling !== null)) return;
    this.#polling?.timer?.cancel();
    this.#polling = on ? { timer: null, known: null, seen: null } : null;
    if (this.#polling !== null) void this.#poll(this.#polling);
  }

  stop(): void {
    this.set(false);
  }

  async #poll(polling: Polling): Promise<void> {
    const now = await this.#ports.signature();
    if (polling !== this.#polling) return;
    polling.known ??= now;
    if (now !== polling.known && now === polling.seen) {
      polling.known = now;
      this.#ports.onChange();
    }
    polling.seen = now;
    polling.timer = this.#ports.clock.after(pollMs, () => void this.#poll(polling));
  }
}
