/** Lets the `send` of a check have bytes in both of YAML's usual notations, `"\xff"` and `!!binary /w==`. */
import { type Document, isScalar, parse, visit } from 'yaml';
import { escapedBytes } from '../../../proto/parse/byte-escapes.ts';

/** Rewrites these bytes as the escapes that a check understands. */
export function keepSentBytes(document: Document, text: string): void {
  if (!/!!binary|\\x/.test(text)) return;
  visit(document, {
    Pair(_, { key, value }) {
      if (!isScalar(key) || !/^send$/i.test(String(key.value)) || !isScalar(value)) return;
      if (value.value instanceof Uint8Array) value.value = escapedBytes(value.value);
      if (value.type !== 'QUOTE_DOUBLE' || typeof value.value !== 'string' || value.tag?.endsWith('binary'))
        return;
      // YAML reads "\xff" as the letter ÿ, which would be sent as two bytes.
      const written = text.slice(value.range![0], value.range![1]);
      value.value = parse(
        written.replace(/\\(x[89a-f]|x5c|.)/gis, (all, kind) => (kind[1] ? `\\${all}` : all)),
      );
    },
  });
}
