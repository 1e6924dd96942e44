/** The title of a target or cron job: free text that people read in place of its name. */
import type { NodeRow } from '../schema/catalog.ts';
import { replaceControlChars } from '../text/control-chars.ts';

/** The subject of a message has 250 characters, and names up to three nodes. */
export const titleLengthMax = 80;

/** Returns why a text cannot be a title, or null if it can. */
export function findTitleError(title: string): string | null {
  if (title.length > titleLengthMax) return `must have at most ${titleLengthMax} characters`;
  if (replaceControlChars(title, () => '') !== title || /\p{Surrogate}/u.test(title))
    return 'must be one line without control characters';
  return /[\p{L}\p{N}\p{P}\p{S}]/u.test(title) ? null : 'must not be empty';
}

/** Returns `buro` for `Büro`. */
export function foldedText(text: string): string {
  return text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase().replaceAll('ß', 'ss');
}

/** Returns the text by which a node is sorted: what is shown, without regard to case and accents. */
export function sortKeyOf({ name, title }: Pick<NodeRow, 'name' | 'title'>): string {
  return title === undefined ? name.toLowerCase() : foldedText(title);
}

/** Returns a sorted copy. Items with the same key keep their order. */
export function sortedBy<Item>(items: Iterable<Item>, keyOf: (item: Item) => string): Item[] {
  return Array.from(items, (item) => ({ item, key: keyOf(item) }))
    .sort((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)))
    .map(({ item }) => item);
}

/** Finds the name of a target or cron job in the `Output` of the event `definitions.applied`. */
export const editedName = /(?<= )(?:target|cron job) ([\w.-]+)/;

/** Returns the name of the node whose title a person has typed, or has copied from a message. */
export function nameByTitle(
  text: string,
  nodes: Iterable<Pick<NodeRow, 'name' | 'title'>>,
): string | undefined {
  const plain = (title: string) =>
    foldedText(title)
      .replace(/\p{Cf}/gu, '')
      .trim();
  const wanted = plain(text);
  for (const { name, title } of nodes) if (title !== undefined && plain(title) === wanted) return name;
  return undefined;
}
