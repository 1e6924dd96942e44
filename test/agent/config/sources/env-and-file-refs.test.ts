// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the tests need this syntax in plain strings
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { explain } from '../../../../agent/config/explain.ts';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { collectSecrets, resolveRefs } from '../../../../agent/config/sources/env-and-file-refs.ts';
import { fromPlain, type SourceObject, toPlain } from '../../../../agent/config/sources/source-tree.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'references-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

async function fill(value: object, complete = true) {
  const problems = new Problems();
  const tree = fromPlain(value, { file: 'f', line: 1, column: 1 }) as SourceObject;
  const env = { TOKEN: 'x$&y', EMPTY: '' };
  const filled = await resolveRefs(tree, (key) => key !== 'left', { env, complete }, problems);
  return { tree: filled, plain: toPlain(filled), problems: problems.sorted([]).map(formatProblem) };
}

test('references are resolved below the selected keys only', async () => {
  writeFileSync(join(folder, 'secret'), 'two\nlines\n');
  const { tree, plain, problems } = await fill({
    a: { b: ['Bearer ${env:TOKEN}', `\${file:${folder}/secret}`] },
    c: 'no ${name} and $HOME',
    d: '${env:EMPTY}',
    left: '${env:TOKEN}',
  });
  expect(problems).toEqual([]);
  expect(plain).toEqual({
    a: { b: ['Bearer x$&y', 'two\nlines'] },
    c: 'no ${name} and $HOME',
    d: '',
    left: '${env:TOKEN}',
  });
  expect(collectSecrets(tree)).toEqual(['x$&y', 'two\nlines', '']);
});

test('explain masks resolved references', async () => {
  const { tree } = await fill({ retry_join: ['${env:TOKEN}', 'b'] });
  const explained = explain(tree).filter(({ key }) => key.startsWith('retry_join'));
  expect(explained.map(({ value }) => value)).toEqual(['(hidden)', 'b']);
});

test('an unresolved reference is an error, or a warning when only files are validated', async () => {
  const value = { a: '${env:NONE}', b: '${file:relative}', c: `\${file:${folder}/none}` };
  const { problems } = await fill(value);
  expect(problems).toEqual([
    "f:1:1: error: a: ${env:NONE} is not set in the agent's environment: for the systemd service, set it in /etc/default/rollcall and restart",
    'f:1:1: error: b: ${file:relative} must name a file by its absolute path',
    expect.stringMatching(/^f:1:1: error: c: \$\{file:.*\} cannot be read: ENOENT/),
  ]);
  const partial = await fill(value, false);
  expect(partial.problems).toHaveLength(3);
  for (const line of partial.problems) expect(line).toContain(': warning: ');
});

test('a secret that the agent may not read comes with the command that helps', async () => {
  const path = join(folder, 'my secret');
  writeFileSync(path, 'x');
  const problems = new Problems();
  const tree = fromPlain({ a: `\${file:${path}}` }, { file: 'f', line: 1, column: 1 }) as SourceObject;
  const read = () => Promise.reject(Object.assign(new Error('EACCES'), { code: 'EACCES' }));
  await resolveRefs(tree, () => true, { env: {}, complete: true, read }, problems);
  expect(problems.sorted([])[0]!.message).toMatch(
    /permission denied for the user .*`sudo chgrp \w+ '.*my secret' && sudo chmod g\+r '.*my secret'`$/,
  );
});
