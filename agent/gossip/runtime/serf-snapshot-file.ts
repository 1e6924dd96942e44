/**
 * Maintains the Serf snapshot file, which lists the known members so that the agent can rejoin them after a
 * restart. After a disk error, the error is logged and gossip continues.
 */
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { messageOf } from '../../../proto/errors.ts';
import type { Clock, Disk, Timer } from '../../../proto/runtime/host.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import type { MembershipChange } from '../core/membership.ts';
import {
  type ClockTimes,
  leaveLine,
  readSnapshot,
  type SnapshotContent,
  writeSnapshot,
} from '../core/serf/snapshot.ts';

/** Minimum delay between a change and the write of the snapshot, so that several changes share one write. */
const gatherMs = 500;
/**
 * Minimum time between two writes, because each write stores all members. A crash loses the changes since the
 * last write.
 */
const intervalMs = 5_000;
/**
 * Maximum number of members in the file, which also has members of earlier runs. The oldest entry is dropped
 * first.
 */
export const snapshotMembersMax = 16_384;

export interface SnapshotOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
  readonly clocks: () => ClockTimes;
  readonly onError: (message: string) => void;
}

export class SerfSnapshotFile {
  readonly #options: SnapshotOptions;
  readonly #alive: Map<string, { host: string; port: number }>;
  #timer: Timer | null = null;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #writing: Promise<void> = Promise.resolve();
  /** Whether a write is already waiting for the previous write to finish. */
  #isQueued = false;
  #left = false;

  constructor(options: SnapshotOptions, { alive }: SnapshotContent) {
    this.#options = options;
    this.#alive = new Map(alive);
  }

  /**
   * Opens the snapshot, and also returns what it contained before this start. Rejects if the file cannot be
   * read.
   */
  static async open(options: SnapshotOptions): Promise<{ file: SerfSnapshotFile; content: SnapshotContent }> {
    const { disk, path } = options;
    await disk.makeFolder(dirname(path));
    const bytes = (await disk.readFile(path)) ?? new Uint8Array(0);
    const text = Buffer.from(bytes).toString('utf8');
    const isDamaged = text.startsWith('#') && text !== withChecksumLine(text.slice(text.indexOf('\n') + 1));
    if (isDamaged) options.onError(`the gossip snapshot ${path} is damaged: using only its addresses`);
    // From a damaged file, keep the addresses but not the clocks. A wrong address just does not answer, but a
    // wrong Lamport time would hide events.
    const content = {
      ...readSnapshot(text),
      ...(isDamaged && { clocks: { member: 0, event: 0, query: 0 } }),
    };
    return { file: new SerfSnapshotFile(options, content), content };
  }

  note({ kind, member: { name, address } }: MembershipChange): void {
    // Such a name would add lines of the sender's choice to the file.
    if (name.includes('\n')) return;
    if (kind === 'joined' || kind === 'recovered' || kind === 'updated') {
      const known = this.#alive.get(name);
      if (known?.host === address.host && known.port === address.port) return;
      this.#alive.set(name, address);
      if (this.#alive.size > snapshotMembersMax) this.#alive.delete(this.#alive.keys().next().value!);
    } else if (!this.#alive.delete(name)) return;
    this.noteTime();
  }

  /** Schedules a write of the snapshot. Call it when the Lamport clocks may have changed. */
  noteTime(): void {
    const { clock } = this.#options;
    const waitMs = Math.max(gatherMs, this.#writtenMs + intervalMs - clock.nowMs());
    this.#timer ??= clock.after(waitMs, () => {
      this.#timer = null;
      this.#write();
    });
  }

  /** Records that the agent has left for good, so that its next start does not rejoin by itself. */
  noteLeave(): void {
    this.#left = true;
    this.#write();
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    this.#write();
    await this.#writing;
  }

  #write(): void {
    const { clock, clocks, disk, onError, path } = this.#options;
    this.#writtenMs = clock.nowMs();
    // Queue at most one write, in case the disk hangs. That write will store the newest members anyway.
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.#writing = this.#writing
      .then(() => {
        this.#isQueued = false;
        const text = this.#left
          ? leaveLine
          : withChecksumLine(writeSnapshot({ alive: this.#alive, clocks: clocks() }));
        return writeFileAtomically(disk, path, Buffer.from(text));
      })
      .catch((error: unknown) => onError(`cannot write the gossip snapshot ${path}: ${messageOf(error)}`));
  }
}

/** Prepends a checksum line, which Serf treats as a comment. */
function withChecksumLine(text: string): string {
  return `# crc32 ${crc32(text)}\n${text}`;
}
