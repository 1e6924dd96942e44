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
    for (let length = 0; ; ) {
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
