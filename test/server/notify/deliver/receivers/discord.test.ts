import { afterEach, expect, test } from 'vitest';
import { withDiscordVersion } from '../../../../../server/notify/deliver/receivers/common/discord.ts';
import { closeServers } from '../../../../checks/host/servers.ts';
import { send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

test.each([
  [
    'https://discord.com/api/webhooks/1/a/slack?thread_id=2',
    'https://discord.com/api/v10/webhooks/1/a/slack?thread_id=2',
  ],
  ['https://ptb.discordapp.com/api/v6/webhooks/1/a', 'https://ptb.discordapp.com/api/v10/webhooks/1/a'],
  ['https://discord.com/api/v11/webhooks/1/a', 'https://discord.com/api/v11/webhooks/1/a'],
  ['https://chat.example.com/api/webhooks/1/a', 'https://chat.example.com/api/webhooks/1/a'],
])('%s is sent to %s', (given, expected) => {
  expect(withDiscordVersion(given)).toBe(expected);
});

test.each([
  ['1304', 1304, '2', 1_304],
  ['1304', 1.304, '2', 1_304],
  ['2', 1.304, '1.304', 2_000],
  ['45', 45, '1', 45_000],
  ['120', 119.5, '1', 120_000],
  ['120', 120, '120', 120_000],
])(
  'Retry-After %s with retry_after %d and a reset after %s s is %i ms',
  async (header, inBody, reset, afterMs) => {
    const headers = { 'retry-after': header, 'x-ratelimit-reset-after': reset };
    const { url } = await server({ status: 429, headers, body: JSON.stringify({ retry_after: inBody }) });
    for (const type of ['slack', 'webhook'] as const)
      expect(await send({ type, url: `${url}/api/webhooks/1/a/slack` })).toMatchObject({ afterMs });
  },
);
