/**
 * The file that carries the measured values over a restart of the agent: a CRC-32, and then the series in
 * MessagePack. It is written when the agent stops, and when `value-saver.ts` says so.
 */
import { crc32 } from 'node:zlib';
import { decode, encode } from '../../proto/encoding/codec.ts';
import { messageOf } from '../../proto/errors.ts';
import type { Disk } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import { writeFileAtomically } from '../../proto/runtime/store/atomic-file.ts';
import type { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import type { SavedSeries } from './value-history.ts';

interface Ports {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly logger: Logger;
}

const checksumBytes = 4;
const pathOf = (folder: DataFolder) => `${folder.part('local')}/values.bin`;

/** Returns no series if the file is missing or damaged. */
export async function readValues({ disk, folder, logger }: Ports): Promise<readonly SavedSeries[]> {
  try {
    const bytes = await disk.readFile(pathOf(folder));
    if (bytes === undefined) return [];
    const content = bytes.subarray(checksumBytes);
    if (!checksumOf(content).equals(bytes.subarray(0, checksumBytes)))
      throw new Error('the checksum is wrong');
    return decode(content) as SavedSeries[];
  } catch (error) {
    logger.warn(`ignoring ${pathOf(folder)}, so the charts of the last day are empty: ${messageOf(error)}`);
    return [];
  }
}

/** Logs an error of the disk, and does not wait for a disk that hangs. */
export async function writeValues(
  { disk, folder, logger }: Ports,
  series: readonly SavedSeries[],
): Promise<void> {
  const write = async () => {
    if (series.length === 0) return disk.remove(pathOf(folder));
    const content = encode(series);
    await writeFileAtomically(disk, pathOf(folder), [checksumOf(content), content]);
  };
  const writing = write().catch((error: unknown) =>
    logger.warn(`cannot save the measured values in ${pathOf(folder)}: ${messageOf(error)}`),
  );
  await (disk.unlessHanging?.(writing) ?? writing);
}

function checksumOf(content: Uint8Array): Buffer {
  const bytes = Buffer.alloc(checksumBytes);
  bytes.writeUInt32LE(crc32(content));
  return bytes;
}
