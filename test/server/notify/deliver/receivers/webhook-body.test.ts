import { afterEach, expect, test } from 'vitest';
import { receiverConfig } from '../../../../../proto/schema/notify/receivers.ts';
import { closeServers } from '../../../../checks/host/servers.ts';
import { firing, send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

test.each([
  [
    'application/json',
    `{"a":"\${text}","n":\${total},\n"s":"\${service}"}`,
    '{"a":"\\"<&\\n","n":1,\n"s":""}',
  ],
  ['application/json', { a: [`\${labels.team} \${text}`], n: 2 }, '{"a":["shop \\"<&\\n"],"n":2}'],
  ['application/x-www-form-urlencoded', `a=\${text}&b=\${node}`, 'a=%22%3C%26%0A&b=web-1'],
  ['text/xml', `<a>\${text}</a>`, '<a>&quot;&lt;&amp;\n</a>'],
  ['text/plain', `$\${text} \${text}`, `\${text} "<&\n`],
])('values are escaped for %s in %j', async (type, body, text) => {
  const { url, requests } = await server();
  const headers = { 'content-type': type };
  await send(receiverConfig.parse({ name: 'ops', type: 'webhook', url, headers, body }), {
    ...firing,
    text: '"<&\n',
  });
  expect(requests).toMatchObject([{ headers, text }]);
});

test.each([
  [{ body: `{"a": \${title}}` }, 'is not valid JSON'],
  [{ body: { a: `\${titel}` } }, 'did you mean "title"'],
  [{ body: {}, headers: { 'Content-Type': 'text/plain' } }, 'must be a text'],
])('%j is an error of the configuration', (keys, message) => {
  const { error } = receiverConfig.safeParse({
    name: 'ops',
    type: 'webhook',
    url: 'https://example.com',
    ...keys,
  });
  expect(error?.issues).toMatchObject([{ path: ['body'], message: expect.stringContaining(message) }]);
});
