import { expect, test } from 'vitest';
import { followsLink } from '../../../../../agent/api/http/applied/link-previews.ts';
import type { ApiRequest } from '../../../../../agent/api/http/request.ts';
import { startApi } from '../harness.ts';

test.each([
  ['Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)', true],
  ['TelegramBot (like TwitterBot)', true],
  ['Mattermost-Bot/1.1', true],
  ['WhatsApp/2', true],
  ['facebookexternalhit/1.1', true],
  ['Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 Chrome/126.0 Safari/537.36', true],
  ['Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1.19041.1', false],
  ['curl/8.5.0', false],
  ['Wget/1.21', false],
  ['python-requests/2.32', false],
  ['', false],
])('%s follows a link: %s', (userAgent, expected) => {
  const request = { header: (name: string) => (name === 'user-agent' ? userAgent : '') } as ApiRequest;
  expect(followsLink(request)).toBe(expected);
});

test('a preview of the URL of a cron job records nothing', async () => {
  const api = await startApi();
  const answer = await api.request('/v1/ping/abc/fail', { headers: { 'user-agent': 'Slackbot 1.0' } });
  expect([answer.status, answer.text]).toEqual([403, expect.stringContaining('nothing was recorded')]);
});
