/** Decodes `%20` and the like. Returns a text that is not encoded correctly as it is. */
export function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
