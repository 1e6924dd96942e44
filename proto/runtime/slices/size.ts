/**
 * Estimates the encoded size of plain data in bytes. It stops counting once the size exceeds `bytesMax`,
 * which also bounds its cost.
 */
export function estimateBytes(value: unknown, bytesMax: number): number {
  if (typeof value === 'string') return value.length + 3;
  if (typeof value !== 'object' || value === null) return 6;
  if (value instanceof Uint8Array) return value.length + 3;
  let bytes = 3;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length && bytes <= bytesMax; at += 1) {
      bytes += estimateBytes(value[at], bytesMax - bytes);
    }
    return bytes;
  }
  for (const key in value) {
    bytes += key.length + 3 + estimateBytes((value as Record<string, unknown>)[key], bytesMax - bytes);
    if (bytes > bytesMax) break;
  }
  return bytes;
}
