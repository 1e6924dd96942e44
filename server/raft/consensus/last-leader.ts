/**
 * Tracks when this server last had a leader, and saves that time to a file. An idle cluster writes nothing to
 * its Raft log, so without the file, a restart of all servers would make the whole time since the last
 * command count as leaderless.
 */
import { dirname } from 'node:path';
import type { Clock, Disk } from '../../../proto/runtime/host.ts';
import { overwriteJson, readJson } from '../../../proto/runtime/store/atomic-file.ts';
import { verifiedContent, withChecksum } from '../../../proto/runtime/store/json-checksum.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import type { BootOffset } from './wall-clock.ts';

const intervalMs = 1_000;
/** The saved time also dates the failure of hosts that have lost power together with the servers. */
const saveEveryMs = 5_000;
/** If a timer of this process fires this much too late, the process was paused. */
const pauseMsMin = 5_000;

export interface LeaderMoment {
  /**
   * When this server last had a leader, in Unix milliseconds and (`clusterMs`) in cluster time. Both are 0 if
   * it never had a leader.
   */
  readonly wallMs: number;
  readonly clusterMs: number;
  /** Lets a restarted server measure how long it was stopped. */
  readonly bootOffset: BootOffset | null;
}

export class LastLeader {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logId: string;
  #isNameDurable = false;
  #moment: LeaderMoment = { wallMs: 0, clusterMs: 0, bootOffset: null };
  /** The last pause of this process, for example by SIGSTOP, on the monotonic clock. */
  pause: { readonly fromMs: number; readonly untilMs: number } | null = null;

  private constructor(disk: Disk, folder: string, logId: string) {
    this.#disk = disk;
    this.#path = `${folder}/last-leader.json`;
    this.#logId = logId;
  }

  /**
   * Loads the saved time at which this server last had a leader. Never rejects, because a missing file only
   * makes more time count as unknown in the uptime history.
   */
  static async open(disk: Disk, folder: string, logId: string): Promise<LastLeader> {
    const last = new LastLeader(disk, folder, logId);
    const saved = verifiedContent(await readJson(disk, last.#path).catch(() => undefined));
    if (saved?.logId === logId) last.#moment = saved.moment as LeaderMoment;
    return last;
  }

  get moment(): LeaderMoment {
    return this.#moment;
  }

  /**
   * Updates and saves the time in the background until `signal` aborts. `now` returns the present moment, or
   * null while there is no leader.
   */
  async follow(clock: Clock, now: () => LeaderMoment | null, signal: AbortSignal): Promise<void> {
    let savedMs = Number.NEGATIVE_INFINITY;
    let saving: Promise<void> | null = null;
    let ranMs = clock.nowMs();
    await every({ clock, signal, intervalMs }, () => {
      if (clock.nowMs() - ranMs > intervalMs + pauseMsMin)
        this.pause = { fromMs: ranMs, untilMs: clock.nowMs() };
      ranMs = clock.nowMs();
      const moment = now();
      if (moment === null) return;
      // Without the offset, the next start would look like a boot, after which absences are logged up to two
      // minutes late.
      if (moment.bootOffset?.bootId !== this.#moment.bootOffset?.bootId) savedMs = Number.NEGATIVE_INFINITY;
      this.#moment = moment;
      // Start no new write while one is pending, so that writes do not pile up on a hanging disk.
      if (saving !== null || clock.nowMs() - savedMs < saveEveryMs) return;
      savedMs = clock.nowMs();
      saving = this.#save().then(() => {
        saving = null;
      });
    });
    await (saving ?? this.#save());
  }

  /**
   * Writes the file, and ignores errors. An outdated or damaged file only makes more time count as
   * leaderless, and other code reports a failing disk.
   */
  async #save(): Promise<void> {
    const content = withChecksum({ logId: this.#logId, moment: this.#moment });
    try {
      await overwriteJson(this.#disk, this.#path, content, { create: true, durable: true });
      if (!this.#isNameDurable) await this.#disk.syncFolder(dirname(this.#path));
      this.#isNameDurable = true;
    } catch {}
  }
}
