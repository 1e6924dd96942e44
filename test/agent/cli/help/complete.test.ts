import { expect, test } from 'vitest';
import { rollcall } from '../harness.ts';

test.each([
  ['key', ['keyring', 'keygen']],
  ['members --watch --st', ['--status']],
  ['completion ', ['bash', 'zsh', 'fish']],
  ['agent --data-dir ', [':folders']],
  ['validate a.yaml ', [':files']],
  ['why --http-addr 127.0.0.1:1 ', []],
])('"%s" is completed with %j', async (line, values) => {
  const { out, error } = await rollcall(['__complete', ...line.split(' ')]);
  expect([[...(out.match(/^\S+/gm) ?? [])], error]).toEqual([values, '']);
});
