/** Finds entries of a mail receiver's `to` that hold several addresses, of which only the last would get mail. */

export const joinedAddressesText =
  'has several addresses, and only the last would get the mail: give each its own entry. If it is one name, put that in quotes';

/** An address with a separator or further words after it. Alone, an address is a usual display name. */
const addressAndMore = /[^\s@]@[^\s@,;]+(?:\s*[,;]|\.\w+\s+\S)/;

/** Returns the position of the first such entry, or -1. In `a@x, Bob <b@x>`, all before `<` is a display name. */
export function indexOfJoinedAddresses(receiver: unknown): number {
  const { type, to } = Object(receiver);
  if (type !== 'email' || !Array.isArray(to)) return -1;
  return to.map(String).findIndex((entry) => {
    const name = entry.slice(0, Math.max(0, entry.lastIndexOf('<')));
    return addressAndMore.test(name.replaceAll(/"(?:[^"\\]|\\.)*"/g, 'quoted'));
  });
}
