/**
 * Composes the long lists of a YAML file in parts, while the parser still reads them. The parser's tokens are
 * most of the memory that a file needs, and the garbage collector would copy all of them twice.
 */
import { Composer, type CST, type Document, isMap, isSeq, type YAMLSeq } from 'yaml';

const partItems = 100;

export function compose(tokens: readonly CST.Token[], endOffset: number): Document.Parsed[] {
  // Duplicate keys are reported later, with the position of the first one.
  const [first, second] = new Composer({ uniqueKeys: false, logLevel: 'error' }).compose(
    tokens,
    true,
    endOffset,
  );
  return second ? [first!, second] : [first!];
}

export class ListParts {
  /** The parts of each list, by the offset at which the list begins. */
  readonly #parts = new Map<number, Document.Parsed[]>();
  readonly #taken = new Map<CST.Token, number>();

  /** Call it after each `-`. Takes the finished items out of a list that is the value of a top-level key. */
  take([, map, list, inner]: readonly CST.Token[]): void {
    if (map?.type !== 'block-map' || list?.type !== 'block-seq' || inner || list.items.length <= partItems)
      return;
    const { offset } = list;
    const value = { ...list, items: list.items.splice(0, list.items.length - 1) };
    const [part] = compose([{ type: 'document', offset, start: [], value }], offset);
    this.#parts.getOrInsert(offset, []).push(part!);
    this.#taken.set(list, this.itemsTakenFrom(list) + value.items.length);
  }

  itemsTakenFrom(list: CST.Token): number {
    return this.#taken.get(list) ?? 0;
  }

  /** Adds the items, errors and warnings of all parts to the document that has the rest of the file. */
  putBack(document: Document.Parsed): void {
    if (!isMap(document.contents)) return;
    for (const { value: list } of document.contents.items) {
      const parts = isSeq(list) && this.#parts.get(list.range[0]);
      if (!parts) continue;
      list.items = [...parts.flatMap(({ contents }) => (contents as YAMLSeq.Parsed).items), ...list.items];
    }
    const parts = [...this.#parts.values()].flat();
    for (const level of ['errors', 'warnings'] as const) {
      const found = parts.flatMap((part) => part[level]);
      if (found.length > 0)
        document[level] = [...found, ...document[level]].sort((a, b) => a.pos[0] - b.pos[0]);
    }
  }
}
