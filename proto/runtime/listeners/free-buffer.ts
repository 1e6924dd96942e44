/**
 * Frees the memory of received data immediately. Node.js allocates a new buffer for each read, and the
 * garbage collector lets 32 to 64 MiB of them pile up. A remote caller could otherwise occupy that much
 * memory just by sending data that the agent discards.
 */

/**
 * Minimum size of a buffer that is freed. Smaller buffers trigger garbage collection often enough, and may be
 * slices of a shared buffer.
 */
const freedBytesMin = 16 * 1024;

/**
 * Frees the memory of `bytes`, which may be empty afterwards, so no other code may still use it. Does nothing
 * for a small buffer or a view into a larger buffer.
 */
export function freeBuffer(bytes: Uint8Array): void {
  if (bytes.length < freedBytesMin || bytes.length !== bytes.buffer.byteLength) return;
  (bytes.buffer as ArrayBuffer).transfer(0);
}
