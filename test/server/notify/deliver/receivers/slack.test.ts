import { afterEach, expect, test } from 'vitest';
import { inertTitle } from '../../../../../proto/wording/node-title.ts';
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

test('the title of a node is no markup, and other text keeps its characters', async () => {
  const { url, requests } = await server();
  await send({ type: 'slack', url }, { ...firing, title: `${inertTitle('*a* `b` ||c||')}: 2 * 3` });
  expect(JSON.parse(requests[0]!.text).text).toBe('∗a∗ ˋbˋ ∣∣c∣∣: 2 * 3');
});
