import { Document, Scalar, type ToStringOptions, visit } from 'yaml';
import { escapeControlChars } from '../../proto/text/control-chars.ts';

/** Formats a value as YAML, without wrapping long values. */
export function toYaml(value: unknown): string {
  return yamlText(new Document(value));
}

/**
 * Formats a YAML document without folding long lines. Strings with control characters are double-quoted,
 * because commands print such characters as escapes, and YAML reads escapes only in double quotes.
 */
export function yamlText(document: Document, options: ToStringOptions = {}): string {
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === 'string' && escapeControlChars(node.value) !== node.value)
        node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString({ lineWidth: 0, ...options });
}
