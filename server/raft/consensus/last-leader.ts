/**
 * Tracks when this server last had a leader, and saves that time to a file. An idle cluster writes nothing to
 * its Raft log, so without the file, a restart of all servers would make the whole time since the last
 * command count as leaderless.
 *
 * A single server often runs from an SD card, so it saves to its disk only once a minute. The saves in between
 * go to a copy in the runtime folder, which outlasts a killed process, but not a power cut.
 */
import { dirname } from 'node:path';
import type { Clock, Disk, RuntimeFolder } from '../../../proto/runtime/host.ts';
import { overwriteJson, readJson } from '../../../proto/runtime/store/atomic-file.ts';
import { verifiedContent, withChecksum } from '../../../proto/runtime/store/json-checksum.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import type { BootOffset } from './wall-clock.ts';

const copyName = 'last-leader.recent.json';
const intervalMs = 1_000;
/** The saved time also dates the failure of hosts that have lost power together with the servers. */
const saveEveryMs = 5_000;
/** The longest time between two saves to the disk of a single server. */
export const diskSaveMsMax = 60_000;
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

interface LeaderSource {
  readonly leadsAlone: boolean;
  /** Returns the present moment, or null while there is no leader. */
  leaderMoment(): LeaderMoment | null;
}

export class LastLeader {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logId: string;
  readonly #runtime: RuntimeFolder | undefined;
  #isNameDurable = false;
  #isSavedToDisk = false;
  #moment: LeaderMoment = { wallMs: 0, clusterMs: 0, bootOffset: null };
  /** The last pause of this process, for example by SIGSTOP, on the monotonic clock. */
  pause: { readonly fromMs: number; readonly untilMs: number } | null = null;

  private constructor(disk: Disk, folder: string, logId: string, runtime: RuntimeFolder | undefined) {
    this.#disk = disk;
    this.#runtime = runtime;
    this.#path = `${folder}/last-leader.json`;
    this.#logId = logId;
  }

  /**
   * Loads the saved time at which this server last had a leader. Never rejects, because a missing file only
   * makes more time count as unknown in the uptime history.
   */
  static async open(disk: Disk, folder: string, logId: string, runtime?: RuntimeFolder): Promise<LastLeader> {
    const last = new LastLeader(disk, folder, logId, runtime);
    const read = async (from: Disk, path: string) => {
      const saved = verifiedContent(await readJson(from, path).catch(() => undefined));
      return saved?.logId === logId ? (saved.moment as LeaderMoment) : undefined;
    };
    last.#moment = (await read(disk, last.#path)) ?? last.#moment;
    const copy = runtime && (await read(runtime.disk, `${runtime.path}/${copyName}`));
    // If the copy is further ahead, the data directory is from a backup, and knows nothing of the time since.
    const aheadMs = (copy?.clusterMs ?? 0) - last.#moment.clusterMs;
    if (copy && aheadMs > 0 && aheadMs <= diskSaveMsMax) last.#moment = copy;
    return last;
  }

  get moment(): LeaderMoment {
    return this.#moment;
  }

  /** Whether the newest save to the disk has finished without an error. */
  get isSavedToDisk(): boolean {
    return this.#isSavedToDisk;
  }

  /** Updates and saves the time in the background until `signal` aborts. */
  async follow(clock: Clock, raftNode: LeaderSource, signal: AbortSignal): Promise<void> {
    let savedMs = Number.NEGATIVE_INFINITY;
    let onDiskMs = savedMs;
    let saving: Promise<void> | null = null;
    let ranMs = clock.nowMs();
    const save = async () => {
      // The next save to disk must also be in time.
      const mayCopy = raftNode.leadsAlone && savedMs - onDiskMs < diskSaveMsMax - saveEveryMs - intervalMs;
      if (mayCopy && (await this.#saveCopy())) return;
      await this.#saveToDisk();
      if (this.#isSavedToDisk) onDiskMs = savedMs;
    };
    await every({ clock, signal, intervalMs }, () => {
      if (clock.nowMs() - ranMs > intervalMs + pauseMsMin)
        this.pause = { fromMs: ranMs, untilMs: clock.nowMs() };
      ranMs = clock.nowMs();
      const moment = raftNode.leaderMoment();
      if (moment === null) return;
      // Without the offset, the next start would look like a boot, after which absences are logged up to two
      // minutes late.
      if (moment.bootOffset?.bootId !== this.#moment.bootOffset?.bootId) savedMs = Number.NEGATIVE_INFINITY;
      this.#moment = moment;
      // Start no new write while one is pending, so that writes do not pile up on a hanging disk.
      if (saving !== null || clock.nowMs() - savedMs < saveEveryMs) return;
      savedMs = clock.nowMs();
      saving = save().then(() => {
        saving = null;
      });
    });
    await saving;
    await this.#saveToDisk();
  }

  get #content(): unknown {
    return withChecksum({ logId: this.#logId, moment: this.#moment });
  }

  async #saveCopy(): Promise<boolean> {
    if (this.#runtime === undefined) return false;
    const { disk, path } = this.#runtime;
    return overwriteJson(disk, `${path}/${copyName}`, this.#content, { create: true }).then(
      () => true,
      () => false,
    );
  }

  async #saveToDisk(): Promise<void> {
    this.#isSavedToDisk = false;
    try {
      await overwriteJson(this.#disk, this.#path, this.#content, { create: true, durable: true });
      if (!this.#isNameDurable) await this.#disk.syncFolder(dirname(this.#path));
      this.#isNameDurable = true;
      this.#isSavedToDisk = true;
    } catch {
      // An outdated or damaged file only makes more time count as leaderless. The disk probe tests the disk now.
    }
  }
}
