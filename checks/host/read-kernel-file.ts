/**
 * Reads the files of /proc and /sys, whose size is not known in advance. `readFile` of Node.js allocates
 * 64 KiB for each read of such a file. A scan of all processes would leave megabytes of them, which malloc
 * does not return to the system.
 */
import * as fs from 'node:fs';
import { promisify } from 'node:util';

const open = promisify(fs.open);
const read = promisify(fs.read);
const close = promisify(fs.close);

const bufferBytes = 16 * 1024;
/** The buffer of the last read, unless another read is using it. */
let spare: Buffer | null = null;

/** Returns the text of the file. Rejects like `readFile`. */
export async function readKernelFile(path: string, encoding: 'utf8' | 'latin1'): Promise<string> {
  const fd = await open(path, 'r');
  let buffer = spare ?? Buffer.allocUnsafeSlow(bufferBytes);
  spare = null;
  try {
    for (let length = 0; ;) {
      if (length === buffer.length) buffer = Buffer.concat([buffer], 2 * length);
      const { bytesRead } = await read(fd, buffer, length, buffer.length - length, null);
      if (bytesRead === 0) return buffer.toString(encoding, 0, length);
      length += bytesRead;
    }
  } finally {
    if (buffer.length === bufferBytes) spare = buffer;
    await close(fd);
  }
}

const firstBytes = Buffer.allocUnsafeSlow(512);

/**
 * Returns the number that `pattern` captures in the first 512 bytes of a file, or null after any error. It is
 * synchronous, so use it only for files that never block.
 */
export function readKernelNumber(path: string, pattern: RegExp, radix = 10): number | null {
  let fd: number | undefined;
  try {
    fd = fs.openSync(path, 'r');
    const digits = pattern.exec(firstBytes.toString('latin1', 0, fs.readSync(fd, firstBytes)))?.[1];
    return digits === undefined ? null : Number.parseInt(digits, radix);
  } catch {
    return null;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}
