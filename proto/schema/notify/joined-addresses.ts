/** Finds entries of a mail receiver's `to` that hold several addresses, of which only the last would get mail. */
import type { ReceiverConfig } from './receivers.ts';

export const joinedAddressesText =
  'has several addresses, and only the last would get the mail: give each its own entry. If it is one name, put that in quotes';

/** An address with a separator or further words after it. Alone, an address is a usual display name. */
const addressAndMore = /[^\s@]@[^\s@,;]+(?:\s*[,;]|\.\w+\s+\S)/;

/** Returns the position of the first such entry, or -1. In `a@x, Bob <b@x>`, all before `<` is a display name. */
export function indexOfJoinedAddresses(receiver: ReceiverConfig): number {
  if (receiver.type !== 'email') return -1;
  return receiver.to.findIndex((entry) => {
    const name = entry.slice(0, Math.max(0, entry.lastIndexOf('<')));
    return addressAndMore.test(name.replaceAll(/"(?:[^"\\]|\\.)*"/g, 'quoted'));
  });
}
