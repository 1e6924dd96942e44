import { expect, test } from 'vitest';
import { rollcall } from '../harness.ts';

test.each([
  ['-- nice true', 'run NAME -- COMMAND'],
  ['backup true --token x', ' -- '],
  ['a ls -d /', 'Write -- before ls'],
  ['a ls --format long', '--format'],
  ['a --url-fil b -- ls', 'Did you mean --url-file?'],
  ['http://a/v1/ping/b -- true', 'pass its URL with --url-file'],
  ['backup --url-file a --token b -- true', 'give the URL once'],
  ['backup --format json -- true', '--format'],
  ['backup --watch -- true', '--watch has no effect with run'],
  ['backup --token a --token b -- true', '--token can be given only once'],
  ['backup --token a --token-file b -- true', 'cannot be used with'],
])('cron-jobs run %s is refused', async (words, advice) => {
  const result = await rollcall(['cron-jobs', 'run', ...words.split(' ')]);
  expect(result).toMatchObject({ code: 2, error: expect.stringContaining(advice) });
  expect(result.error).toContain('was not started');
});
