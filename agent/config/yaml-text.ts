import { Document, isDocument, isScalar, type Node, Scalar, type ToStringOptions, visit } from 'yaml';
import { escapeControlChars } from '../../proto/text/control-chars.ts';

/** A comment on the line above the value at `path`, which must exist. */
interface YamlComment {
  readonly path: readonly (string | number)[];
  readonly text: string;
}

/** Formats a value as YAML, without wrapping long values. */
export function toYaml(value: unknown, comments: readonly YamlComment[] = []): string {
  const document = new Document(value);
  for (const { path, text } of comments) (document.getIn(path, true) as Node).commentBefore = ` ${text}`;
  return yamlText(document);
}

/** Formats a value or a document with each list of scalars on one line, as people would write it. */
export function toCompactYaml(value: unknown): string {
  const document = isDocument(value) ? value : new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Seq(_, node) {
      node.flow = node.items.every(isScalar);
    },
  });
  return yamlText(document, { flowCollectionPadding: false });
}

/**
 * Formats a YAML document without folding long lines. Strings with control characters are double-quoted,
 * because commands print such characters as escapes, and YAML reads escapes only in double quotes.
 */
function yamlText(document: Document, options: ToStringOptions = {}): string {
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === 'string' && escapeControlChars(node.value) !== node.value)
        node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString({ lineWidth: 0, ...options });
}
