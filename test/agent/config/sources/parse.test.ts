import { expect, test } from 'vitest';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { parseConfigText } from '../../../../agent/config/sources/parse.ts';
import { placeOfKey, placeOfValue, toPlain } from '../../../../agent/config/sources/source-tree.ts';

function parse(text: string, file = 'a.yaml') {
  const problems = new Problems();
  const tree = parseConfigText(file, text, problems);
  return {
    tree,
    plain: tree && JSON.parse(JSON.stringify(toPlain(tree))),
    problems: problems.sorted([file]).map(formatProblem),
  };
}

test('every key and value has its line and column', () => {
  const { tree } = parse('node_name: web-1\nports:\n  http: 80\nretry_join:\n  - a\n  - b\n');
  expect(placeOfKey(tree!, ['ports', 'http'])).toEqual({ file: 'a.yaml', line: 3, column: 3 });
  expect(placeOfValue(tree!, ['ports', 'http'])).toEqual({ file: 'a.yaml', line: 3, column: 9 });
  expect(placeOfValue(tree!, ['retry_join', 1])).toEqual({ file: 'a.yaml', line: 6, column: 5 });
  // An unknown path has the position of its last part that exists.
  expect(placeOfValue(tree!, ['ports', 'dns', 'x']).line).toBe(3);
});

test('JSON with tabs and escapes is parsed with positions', () => {
  const { tree, plain, problems } = parse('{\n\t"node_name": "w\\u00e9b",\n\t"server": true\n}', 'a.json');
  expect(problems).toEqual([]);
  expect(plain).toEqual({ node_name: 'wéb', server: true });
  expect(placeOfKey(tree!, ['server'])).toEqual({ file: 'a.json', line: 3, column: 2 });
});

test('a .json file that is only valid YAML is an error', () => {
  expect(parse('{"server": true,}', 'a.json').problems).toEqual([
    expect.stringMatching(/^a\.json:1:17: error: not valid JSON: /),
  ]);
  expect(parse('{"server": true,}', 'a.yaml').problems).toEqual([]);
});

test.each([
  ['meta: {role:web}', 'a.yaml:1:8: error: meta: YAML needs a space after the colon of "role:"'],
  [
    'r: {name: x, url:"http://h/SECRET"}',
    'a.yaml:1:14: error: r: YAML needs a space after the colon of "url:"',
  ],
  ['r: {token: ab,SECRET}', expect.stringContaining('a.yaml:1:15: error: r: this entry has no value')],
  ['meta: {web}', expect.stringContaining('a.yaml:1:8: error: meta: this entry has no value')],
])(
  'an entry in braces without a value is refused, and no later message can show its secret: %s',
  (text, problem) => {
    const { plain, problems } = parse(text);
    expect(problems).toEqual([problem]);
    expect(JSON.stringify(plain)).not.toContain('SECRET');
  },
);

test.each([
  'token: ab,cd,SECRET',
  'token:ab,SECRET',
  'token: ab,SECRET:x',
  'url https://h/SECRET',
  'token=SECRET',
])('no part of the secret in {%s} is shown', (entries) => {
  const { plain, problems } = parse(`r: {${entries}}`);
  expect(problems).not.toEqual([]);
  expect(JSON.stringify([plain, problems])).not.toContain('SECRET');
});

test('a key in braces may have a colon in it, an empty value, or a value in the style of JSON', () => {
  expect(parse('m: {service:web: a, empty: , "json":1}')).toMatchObject({
    plain: { m: { 'service:web': 'a', empty: null, json: 1 } },
    problems: [],
  });
});

test('an empty file and a file with only comments are valid', () => {
  expect(parse('').plain).toEqual({});
  expect(parse('# nothing yet\n---\n').plain).toEqual({});
  expect(parse('', 'a.json')).toMatchObject({ plain: {}, problems: [] });
});

test('a duplicate key is an error with the line of the first one', () => {
  expect(parse('server: true\nports:\n  http: 1\n  dns: 2\n  http: 3\nserver: false\n').problems).toEqual([
    'a.yaml:5:3: error: ports.http: duplicate key, set before in line 3',
    'a.yaml:6:1: error: server: duplicate key, set before in line 1',
  ]);
});

test('all syntax errors are reported, with advice for tabs', () => {
  expect(parse('a: "\\q"\n @b: 3\n').problems.length).toBeGreaterThan(1);
  expect(parse('ports:\n\thttp: 1\n').problems[0]).toBe(
    'a.yaml:2:1: error: a tab indents this line; YAML is indented by spaces',
  );
  expect(parse('a: 1\n---\nb: 2\n').problems[0]).toContain(
    'a.yaml:2:1: error: a second document starts here',
  );
});

test.each(['bind_addr = "1.2.3.4"\n', '# comment\nports {\n  http = 80\n}\n', 'service "web" {\n}\n'])(
  'HCL is read by its extension, or from a file without a known one: %j',
  (text) => {
    expect(parse(text, 'a.hcl')).toMatchObject({ problems: [], plain: parse(text, 'consul.conf').plain });
    expect(parse(text, 'a.yaml')).toMatchObject({
      tree: undefined,
      problems: ['a.yaml:1:1: error: this is HCL, not YAML: give the file the extension .hcl'],
    });
  },
);

test('an .hcl file may hold JSON with a final comma', () => {
  expect(parse(' {"server": true,}', 'a.hcl')).toMatchObject({ plain: { server: true }, problems: [] });
  expect(parse('{\n  "server": true\n  "ports": {}\n}', 'a.hcl').problems).toEqual([
    'a.hcl:3:3: error: not valid JSON: expected a comma',
  ]);
});

test('a file that is a list or a single value is an error', () => {
  expect(parse('- a\n').problems).toEqual([expect.stringContaining('the file must hold keys and values')]);
  expect(parse('hello').problems).toEqual([expect.stringContaining('the file must hold keys and values')]);
});

test('anchors and merge keys are expanded', () => {
  const { plain, problems } = parse('x: &x {a: 1, b: 2}\ny:\n  b: 3\n  <<: *x\nz: *x\n');
  expect(problems).toEqual([]);
  expect(plain).toEqual({ x: { a: 1, b: 2 }, y: { a: 1, b: 3 }, z: { a: 1, b: 2 } });
});

test('unknown, recursive and exponentially growing aliases are errors', () => {
  expect(parse('a: *x\n').problems).toEqual([expect.stringContaining('the anchor &x is not set above')]);
  expect(parse('a: &a [*a]\n').problems).toEqual([
    expect.stringContaining('nested more than 64 levels deep'),
  ]);
  const levels = Array.from({ length: 12 }, (_, i) => `l${i + 1}: &l${i + 1} [${Array(10).fill(`*l${i}`)}]`);
  expect(parse(`l0: &l0 [x]\n${levels.join('\n')}\n`).problems).toEqual([
    expect.stringContaining('has more than 400000 values'),
  ]);
});

test('__proto__ is an ordinary key', () => {
  const { tree } = parse('__proto__: {server: true}\n');
  expect((toPlain(tree!) as { server?: boolean }).server).toBeUndefined();
  expect([...(tree!.kind === 'map' ? tree!.entries.keys() : [])]).toEqual(['__proto__']);
});

test.each([
  ['a:\n  - b: 1\n   c: 2\n', 'a.yaml:3:'],
  ['a:\n  - b: 1\n     c: 2\n', 'a.yaml:2:'],
  ['a:\n  - b: 1\n   - c: 2\n', 'a.yaml:3:'],
])('a wrong indentation in %j is one error that says so', (text, place) => {
  expect(parse(text).problems).toEqual([expect.stringMatching(`^${place}.*check the indentation`)]);
});

test('infinite numbers and binary values are errors', () => {
  expect(parse('a: .inf\n? [x, y]\n: 1\nb: !date 2026\n').problems).toEqual([
    'a.yaml:1:4: error: a: must be a finite number',
    'a.yaml:2:3: error: a key must be a scalar',
    'a.yaml:4:4: error: not valid YAML: Unresolved tag: !date',
  ]);
});

test.each([
  [String.raw`"\xe3\x00\r\n"`, '\\xe3\0\r\n'],
  [String.raw`'\xe3'`, '\\xe3'],
  [String.raw`"\\xe3 ü \u00fc"`, '\\xe3 ü ü'],
  ['!!binary AATSXC8=', String.raw`\x00\x04\xd2\x5c/`],
  ['!!binary "/w=="', '\\xff'],
])('send: %s keeps its bytes', (written, send) => {
  expect(parse(`send: ${written}\nname: "\\xfc"`)).toMatchObject({
    plain: { send, name: 'ü' },
    problems: [],
  });
});
