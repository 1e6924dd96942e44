/**
 * Writes data that must arrive completely. `process.stdout` reports no error if a full disk has taken only a
 * part of a write.
 */
import { write } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

/**
 * Undoes that Node.js has made pipes on standard output and error non-blocking, which also affects other
 * writers of these pipes.
 */
export function restoreBlockingOutput(): void {
  for (const stream of [process.stdout, process.stderr])
    (stream as { _handle?: { setBlocking?(isOn: boolean): void } })._handle?.setBlocking?.(true);
}

/**
 * Writes all bytes to a file descriptor, and waits for a slow reader. Rejects with the error of the system,
 * such as EPIPE or ENOSPC.
 */
export async function writeAll(descriptor: number, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    try {
      at += (await promisify(write)(descriptor, bytes.subarray(at))).bytesWritten;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      await pause(1);
    }
  }
}
