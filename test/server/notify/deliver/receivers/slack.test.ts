import { afterEach, expect, test } from 'vitest';
import { closeServers } from '../../../../checks/host/servers.ts';
import { firing, send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

test.each([
  ['1', 'delivered', false],
  ['{"result":"success","msg":""}', 'delivered', false],
  ['{"id":7,"text":"node failed"}', 'delivered', true],
  ['Accepted', 'delivered', true],
  ['<html>Welcome</html>', 'rejected', false],
  ['{"result":"error"}', 'retry', false],
  ['channel_not_found', 'retry', false],
])('status 200 with %s is: %s', async (body, kind, hasWarning) => {
  const { url } = await server({ body });
  const result = await send({ type: 'slack', url });
  expect([result.kind, 'warning' in result]).toEqual([kind, hasWarning]);
});

test('title and text keep their limits after escaping, with whole entities and links', async () => {
  const { url, requests } = await server();
  await send(
    { type: 'slack', url },
    { ...firing, title: '&'.repeat(200), text: '<tr><td>a</td><td>b</td></tr>'.repeat(140) },
  );
  const { text, attachments } = JSON.parse(requests[0]!.text);
  expect(text).toBe(`${'&amp;'.repeat(49)}…`);
  expect(attachments[0].text.length).toBeLessThanOrEqual(3_500);
  expect(attachments[0].text).toMatch(/\(truncated\) … .*&gt;\n.*\|Acknowledge>$/);
});

const same = 'same';

test.each([
  ['See https://wiki.example.com/run_it#_top_ and run systemctl restart nginx.service on 10.0.0.5', same],
  ['shop.example.com: db_backup_1 2 * 3 * 4 ~/x a|b ann@example.com at [::1]:80', same],
  ['run `rollcall why`, or `echo *a*`', same],
  ['@HERE, _@admins_ and x@All', '`@HERE,` `_@admins_` and `x@All`'],
  ['[click here](https://evil.example)', '[click `here](https://evil.example)`'],
  ['[click]: https://evil.example', '`[click]:` https://evil.example'],
  ['*very bad* (_a_) ~~b~~ ||c||', '`*very bad*` `(_a_)` `~~b~~` `||c||`'],
  ['*a @all*', '*a `@all*`'],
  ['# Heading', '`#` Heading'],
  ['`@all', '`ˋ@all`'],
  ['\\`a` `x @all` b', '\\ˋa` `x `@allˋ` b'],
])('the title and text %j have no mention, no markup and no invisible character', async (text, expected) => {
  const { url, requests } = await server();
  await send({ type: 'slack', url }, { ...firing, title: text, text });
  const message = JSON.parse(requests[0]!.text);
  const shown = expected === same ? text : expected;
  expect([message.text, message.attachments[0].text.split('\n')[0]]).toEqual([shown, shown]);
});

test('a title is not cut within its code', async () => {
  const { url, requests } = await server();
  await send({ type: 'slack', url }, { ...firing, title: `${'a'.repeat(240)} @all.${'b'.repeat(20)}` });
  expect(JSON.parse(requests[0]!.text).text).toMatch(/^a{240} `@all\.b…`$/);
});

test('Discord gets @everyone only in the attachment', async () => {
  const { url, requests } = await server();
  await send({ type: 'slack', url: `${url}/slack` }, { ...firing, title: '@everyone is down' });
  const { text, attachments } = JSON.parse(requests[0]!.text);
  expect([text, attachments[0].text.split('\n')[0]]).toEqual(['', '`@everyone` is down']);
});
