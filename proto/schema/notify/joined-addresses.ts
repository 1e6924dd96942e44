/** Finds entries of a mail receiver's `to` that hold several addresses. */

export const joinedAddressesText =
  'has several addresses: give each its own entry. If it is one name, put that in quotes';

/** An address with a separator or further words after it. Alone, an address is a usual display name. */
const addressAndMore = /[^\s@]@[^\s@,;]+(?:\s*[,;]|\.\w+\s+\S)/;

/** Returns each recipient of an entry. In `a@x, Bob <b@x>`, a mail library would take `a@x` for a part of the name. */
export function recipientsIn(entry: string): string[] {
  const lastAt = Math.max(0, entry.lastIndexOf('<'));
  const name = entry.slice(0, lastAt).replaceAll(/"(?:[^"\\]|\\.)*"/g, 'quoted');
  if (!addressAndMore.test(name)) return [entry];
  return [...(name.match(/[^\s@,;]+@[^\s@,;]+/g) ?? []), entry.slice(lastAt)];
}

/** Returns the position of the first entry with several addresses, or -1. */
export function indexOfJoinedAddresses(receiver: unknown): number {
  const { type, to } = Object(receiver);
  if (type !== 'email' || !Array.isArray(to)) return -1;
  return to.findIndex((entry) => recipientsIn(String(entry)).length > 1);
}
