import { afterEach, expect, test } from 'vitest';
import { closeServers } from '../../../../checks/host/servers.ts';
import { firing, send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

const bot = { type: 'telegram', token: '123:not-a-token', chat_id: -100123 } as const;

test('Telegram gets plain text of at most 4,096 characters that keeps its links', async () => {
  const { url, requests } = await server({ body: '{"ok":true}' });
  const result = await send({ ...bot, url, message_thread_id: 7 }, { ...firing, text: '<_'.repeat(3_000) });
  expect([result.kind, requests[0]!.path]).toEqual(['delivered', '/bot123:not-a-token/sendMessage']);
  const { text, ...others } = JSON.parse(requests[0]!.text);
  expect(others).toEqual({
    chat_id: -100123,
    message_thread_id: 7,
    link_preview_options: { is_disabled: true },
  });
  expect(text).toHaveLength(4_096);
  expect(text).toContain(`${firing.title}\n<_`);
  expect(text).toContain(firing.ackUrl);
});

test.each([
  [429, { parameters: { retry_after: 34 } }, { kind: 'retry', afterMs: 34_000 }],
  [
    400,
    { parameters: { migrate_to_chat_id: -1009 } },
    { kind: 'retry', reason: 'the group has a new id; set chat_id: -1009' },
  ],
  [400, { description: 'Bad Request: chat not found' }, { kind: 'retry' }],
  [400, { description: 'Bad Request: message is too long' }, { kind: 'rejected' }],
  [401, { description: `/bot${bot.token}/` }, { unauthorized: true }],
  [200, {}, { kind: 'retry' }],
])('status %i with %j is %j, without the token', async (status, fields, expected) => {
  const { url } = await server({ status, body: JSON.stringify({ ok: false, ...fields }) });
  const result = await send({ ...bot, url });
  expect(result).toMatchObject(expected);
  expect(JSON.stringify(result)).not.toContain('not-a-token');
});

test('an output mentions nobody and has no command, but addresses and paths stay', async () => {
  const { url, requests } = await server({ body: '{"ok":true}' });
  const kept = 'ada@example.com /var/log/app https://example.com/@ada?next=/home 1/2';
  await send({ ...bot, url }, { ...firing, text: `(@ada) /ban ${kept}` });
  expect(codeIn(requests[0]!.text)).toEqual(['@ada', '/ban']);
  expect(JSON.parse(requests[0]!.text).text).toContain(`(@ada) /ban ${kept}`);
});

test('the last of the 100 entities that Telegram accepts covers all further mentions', async () => {
  const { url, requests } = await server({ body: '{"ok":true}' });
  await send({ ...bot, url }, { ...firing, text: '🙂 @ada'.repeat(101) });
  expect(codeIn(requests[0]!.text).slice(98)).toEqual(['@ada', '@ada🙂 @ada']);
});

function codeIn(request: string): string[] {
  const { text, entities } = JSON.parse(request);
  return entities.flatMap(({ type, offset, length }: { type: string; offset: number; length: number }) =>
    type === 'code' ? text.slice(offset, offset + length) : [],
  );
}
