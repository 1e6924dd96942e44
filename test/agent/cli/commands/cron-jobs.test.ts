import { expect, test } from 'vitest';
import { rollcall } from '../harness.ts';

test.each([
  ['-- nice true', 'run NAME -- COMMAND'],
  ['backup true --token x', ' -- '],
  ['http://a/v1/ping/b -- true', 'pass its URL with --url-file'],
  ['backup --url-file a --token b -- true', 'give the URL once'],
  ['backup --format json -- true', '--format'],
  ['backup --watch -- true', '--watch has no effect with run'],
  ['backup --token a --token b -- true', '--token can be given only once'],
  ['backup --token a --token-file b -- true', 'cannot be used with'],
])('cron-jobs run %s is refused', async (words, advice) => {
  const result = await rollcall(['cron-jobs', 'run', ...words.split(' ')]);
  expect(result).toMatchObject({ code: 2, error: expect.stringContaining(advice) });
});
