/**
 * Remembers across a restart which receivers were sent `quorum_lost`, so that they are also sent
 * `quorum_back`. Each entry is stored as the name of an empty file, which most file systems can still create
 * when they are full. Errors are ignored, because the disk may be the cause of the alarm.
 */
import type { Disk } from '../../../proto/runtime/host.ts';

export interface SentAlarm {
  readonly incident: string;
  readonly receiver: string;
}

export class SentAlarms {
  readonly #disk: Disk;
  readonly #folder: string;

  constructor(disk: Disk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
  }

  async list(): Promise<SentAlarm[]> {
    const names = await this.#disk.list(this.#folder).catch(() => []);
    return names.flatMap((name) => {
      const match = /^(quorum-[\d-]+)\.([\w-]+)\.sent$/.exec(name);
      return match === null
        ? []
        : [{ incident: match[1]!, receiver: Buffer.from(match[2]!, 'base64url').toString() }];
    });
  }

  add(alarm: SentAlarm): Promise<void> {
    return this.#disk
      .open(this.#pathOf(alarm), { create: true })
      .then((file) => file.close())
      .catch(() => {});
  }

  remove(alarm: SentAlarm): Promise<void> {
    return this.#disk.remove(this.#pathOf(alarm)).catch(() => {});
  }

  #pathOf({ incident, receiver }: SentAlarm): string {
    return `${this.#folder}/${incident}.${Buffer.from(receiver).toString('base64url')}.sent`;
  }
}
