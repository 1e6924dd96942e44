import { type Document, Scalar, type ToStringOptions, visit } from 'yaml';
import { escapeControlChars } from '../../proto/text/control-chars.ts';

/**
 * The text of a document, without folded lines. A string with control characters gets double quotes: commands print these characters as
 * escapes, which YAML reads only there.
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
