import { expect, test } from 'vitest';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { parseConfigText } from '../../../../agent/config/sources/parse.ts';
import { placeOfKey, placeOfValue, toPlain } from '../../../../agent/config/sources/source-tree.ts';

function parse(text: string) {
  const problems = new Problems();
  const tree = parseConfigText('a.hcl', text, problems);
  return { tree, plain: tree && toPlain(tree), problems: problems.sorted([]).map(formatProblem) };
}

test('every key and value has its line and column', () => {
  const { tree } = parse('# first\nports {\n  http = 80\n}\r\nretry_join = [\n  "a",\n  "b",\n]\n');
  expect(placeOfKey(tree!, ['ports', 'http'])).toEqual({ file: 'a.hcl', line: 3, column: 3 });
  expect(placeOfValue(tree!, ['ports', 'http'])).toEqual({ file: 'a.hcl', line: 3, column: 10 });
  expect(placeOfValue(tree!, ['retry_join', 1])).toEqual({ file: 'a.hcl', line: 7, column: 3 });
});

test.each([
  ['a = "x" b = true, "c d" = -2.5e1 // end', { a: 'x', b: true, 'c d': -25 }],
  ['a = 0x1F # hexadecimal\nb = 0644 /* octal\n*/ c = .5', { a: 31, b: 420, c: 0.5 }],
  ['node_meta = { "a.b" = "1", c.d = "2" }', { node_meta: { 'a.b': '1', 'c.d': '2' } }],
  ['a = [1, "x", [true], {b = 2},]', { a: [1, 'x', [true], { b: 2 }] }],
  ['a "b" c { d = 1 }', { a: { b: { c: { d: 1 } } } }],
  [String.raw`a = "tab\t quote\" \u00e4\101\x41\U0001F600"`, { a: 'tab\t quote" äAA😀' }],
  ['a = "$${env("A", "\n")} $5 {"', { a: '$${env("A", "\n")} $5 {' }],
])('values and blocks: %j', (text, expected) => {
  expect(parse(text)).toMatchObject({ plain: expected, problems: [] });
});

test('a heredoc keeps its newlines, and <<- removes common indentation', () => {
  const text =
    'a = <<EOF\n one\n\ntwo\nEOF\nb = <<-EOF\n    one\n      two\n    EOF\nc = <<-EOF\nleft\n  EOF\n';
  expect(parse(text).plain).toEqual({ a: ' one\n\ntwo\n', b: 'one\n  two\n', c: 'left\n' });
});

test('repeated blocks and lists make one list', () => {
  expect(parse('service { id = "a" }\nservice { id = "b" }').plain).toEqual({
    service: [{ id: 'a' }, { id: 'b' }],
  });
  expect(parse('services = [{ id = "a" }]\nservices { id = "b" }\nservices = [{ id = "c" }]').plain).toEqual({
    services: [{ id: 'a' }, { id: 'b' }, { id: 'c' }],
  });
});

test('a single block is a map, or an item of a list under a key that takes a list', () => {
  expect(parse('service { checks { ttl = "9s" } }').plain).toEqual({ service: { checks: [{ ttl: '9s' }] } });
});

test('a duplicate key is an error with the line of the first one', () => {
  expect(parse('ports {\n  http = 1\n  http = 2\n}').problems).toEqual([
    'a.hcl:3:3: error: ports.http: duplicate key, set before in line 2',
  ]);
});

test.each([
  ['a = b', '1:5: error: not valid HCL: expected a value: put "b" in quotes'],
  ['a = ', '1:5: error: not valid HCL: expected a value'],
  ['a: 1', '1:2: error: not valid HCL: expected = or { after the key'],
  ['a "b" = 1', '1:7: error: not valid HCL: expected { after the label of a block'],
  ['a {\n  b = 1', '2:8: error: not valid HCL: expected a key or }'],
  ['}', '1:1: error: not valid HCL: expected a key'],
  ['a = [1 2]', '1:8: error: not valid HCL: expected a comma or ]'],
  ['a = "x\n"', '1:5: error: not valid HCL: a string has no closing quote'],
  ['a = "\\d"', '1:6: error: not valid HCL: invalid escape in a string (a backslash itself is written \\\\)'],
  ['a = <<EOF\nx\n', '1:5: error: not valid HCL: the text has no last line EOF'],
  ['a = <<"EOF"', '1:5: error: not valid HCL: expected <<NAME at the end of the line'],
  ['a = 10s', '1:5: error: not valid HCL: expected a value: put "10s" in quotes'],
  ['a = 1e999', '1:5: error: not valid HCL: expected a value: put "1e999" in quotes'],
  ['/* open', '1:1: error: not valid HCL: expected a key'],
  [`a = ${'['.repeat(100_000)}`, '1:69: error: is nested more than 64 levels deep'],
])('syntax errors have a position: %.40j', (text, problem) => {
  expect(parse(text)).toEqual({ tree: undefined, plain: undefined, problems: [`a.hcl:${problem}`] });
});

test('many comments do not overflow the stack', () => {
  expect(parse(`${'# x\n'.repeat(499_000)}a = 1`).plain).toEqual({ a: 1 });
});
