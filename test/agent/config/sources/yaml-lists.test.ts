import { expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import { readYaml } from '../../../../agent/config/sources/yaml-document.ts';

const items = (count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => `  - id: item-${from + at}\n    on: yes\n`).join('');

test.each([
  ['two long lists', `a:\n${items(350)}b: 1\nc:\n${items(101, 350)}`],
  ['comments and empty lines', `a:\n${'  # Before\n  - x # Beside\n    # Below\n\n'.repeat(250)}b: 1\n`],
  ['empty items and texts', `a:\n${'-\n- |\n  - no item\n- - inner\n  - list\n'.repeat(120)}`],
  ['anchors', `d: &d {x: 1}\na: &a\n  - &e [*d]\n${items(250)}  - *e\nb: *a\n`],
  ['a directive', `%YAML 1.1\n---\na:\n${items(250)}`],
  ['errors in several parts', `z: "\\q"\na:\n${items(50)}  - [x\n${items(200)}  - "\\q"\n${items(5)}`],
  ['a wrong indentation', `a:\n${items(99)}  - id: x\n     on: y\n   b: 1\n${items(200)}`],
  ['an unknown tag', `a:\n  - !odd x\n${items(250)}`],
])('a file with %s is read as the library reads it at once', (_, text) => {
  const [inParts, atOnce] = [readYaml('a.yaml', text).document, parseDocument(text, { prettyErrors: false })];
  expect(inParts.toJS()).toEqual(atOnce.toJS());
  for (const level of ['errors', 'warnings'] as const)
    expect(inParts[level].map(({ code, pos }) => [code, pos])).toEqual(
      atOnce[level].map(({ code, pos }) => [code, pos]),
    );
});
