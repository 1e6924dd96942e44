/** Parses JSON from a string or from UTF-8 bytes. Returns undefined if it is invalid. */
export function tryParseJson(json: Uint8Array | string): unknown {
  try {
    return JSON.parse(typeof json === 'string' ? json : Buffer.from(json).toString('utf8'));
  } catch {
    return undefined;
  }
}
