/**
 * Finds the addresses of a mail receiver that cannot work as written. They are not left to the schema, because
 * stored rules with such an address must still load, and reach the other recipients.
 */
import type { Path } from '../../wording/key-path.ts';

const joinedText = 'has several addresses: give each its own entry. If it is one name, put that in quotes';
const invalidText = 'is not a valid mail address: look for a misplaced dot or another stray character';

/** A name, possibly international, whose labels have no hyphen at either end, or an IP address in brackets. */
const validDomain = /^(?:(?!-)(?:[\w-]|[^\p{ASCII}\p{C}\p{Z}\p{Pi}\p{Pf}])+(?<!-)(?:\.|$))+$|^\[[\w.:]+\]$/u;

/** An address with a separator or further words after it. Alone, an address is a usual display name. */
const addressAndMore = /[^\s@]@[^\s@,;]+(?:\s*[,;]|\.\w+\s+\S)/;

/** Returns each recipient of an entry. In `a@x, Bob <b@x>`, a mail library would take `a@x` for a part of the name. */
export function recipientsIn(entry: string): string[] {
  const lastAt = Math.max(0, entry.lastIndexOf('<'));
  const name = entry.slice(0, lastAt).replaceAll(/"(?:[^"\\]|\\.)*"/g, 'quoted');
  if (!addressAndMore.test(name)) return [entry];
  return [...(name.match(/[^\s@,;]+@[^\s@,;]+/g) ?? []), entry.slice(lastAt)];
}

function isInvalid(entry: string): boolean {
  // The value of a reference is known only on the servers.
  if (entry.includes('${') || !entry.includes('@')) return false;
  const address = entry
    .slice(entry.lastIndexOf('<') + 1)
    .trim()
    .replace(/>$/, '');
  const at = address.lastIndexOf('@');
  const user = address.slice(0, at).replaceAll(/"(?:[^"\\]|\\.)*"|\([^()]*\)/g, 'quoted');
  return /^\.|["()[\]\\\p{C}]/u.test(user) || !validDomain.test(address.slice(at + 1));
}

/** Returns the first mistake in `to` or `from`, or null. The receiver need not be valid otherwise. */
export function findAddressMistake(receiver: unknown): { path: Path; message: string } | null {
  const { type, from, to } = Object(receiver);
  if (type !== 'email' || !Array.isArray(to)) return null;
  for (const [at, entry] of to.map(String).entries()) {
    if (recipientsIn(entry).length > 1) return { path: ['to', at], message: joinedText };
    if (isInvalid(entry)) return { path: ['to', at], message: invalidText };
  }
  return isInvalid(String(from)) ? { path: ['from'], message: invalidText } : null;
}
