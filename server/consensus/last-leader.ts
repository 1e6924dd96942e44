/**
 * When this server last had a leader. It is saved, because a cluster in which nothing changes writes nothing to its log: after a
 * restart of all servers, the whole time since the last command would count as a time without a leader.
 */
import type { Clock, Disk } from '../../proto/host.ts';
import { readJson } from '../../proto/store/atomic-file.ts';
import { verifiedContent, withChecksum } from '../../proto/store/json-checksum.ts';
import { every } from '../../proto/tasks.ts';

const intervalMs = 1_000;
const saveEveryMs = 10_000;
/** Every content has this length, so that one write replaces it. */
const fileBytes = 256;

export interface LeaderMoment {
  /** Unix milliseconds, and the time of the cluster. Both are 0 if it never had one. */
  readonly wallMs: number;
  readonly clusterMs: number;
}

export class LastLeader {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logId: string;
  #moment: LeaderMoment = { wallMs: 0, clusterMs: 0 };

  private constructor(disk: Disk, folder: string, logId: string) {
    this.#disk = disk;
    this.#path = `${folder}/last-leader.json`;
    this.#logId = logId;
  }

  /** Never rejects: without the file, more time is unknown. */
  static async open(disk: Disk, folder: string, logId: string): Promise<LastLeader> {
    const last = new LastLeader(disk, folder, logId);
    const saved = verifiedContent(await readJson(disk, last.#path).catch(() => undefined));
    if (saved?.logId === logId) last.#moment = saved.moment as LeaderMoment;
    return last;
  }

  get moment(): LeaderMoment {
    return this.#moment;
  }

  /** A background task. `clusterMs` returns the time of the cluster, or null while there is no leader. */
  async follow(clock: Clock, clusterMs: () => number | null, signal: AbortSignal): Promise<void> {
    let savedMs = Number.NEGATIVE_INFINITY;
    let saving: Promise<void> | null = null;
    await every({ clock, signal, intervalMs }, () => {
      const nowClusterMs = clusterMs();
      if (nowClusterMs === null) return;
      this.#moment = { wallMs: Math.round(clock.wallMs()), clusterMs: nowClusterMs };
      // A disk that hangs gets only one write.
      if (saving !== null || clock.nowMs() - savedMs < saveEveryMs) return;
      savedMs = clock.nowMs();
      saving = this.#save().then(() => {
        saving = null;
      });
    });
    await (saving ?? this.#save());
  }

  /** Not synced: an older or damaged file only makes more time unknown. Other parts report a disk that fails. */
  async #save(): Promise<void> {
    const text = JSON.stringify(withChecksum({ logId: this.#logId, moment: this.#moment }));
    try {
      const file = await this.#disk.open(this.#path, { create: true });
      await file.write(0, Buffer.from(text.padEnd(fileBytes))).finally(() => file.close());
    } catch {}
  }
}
