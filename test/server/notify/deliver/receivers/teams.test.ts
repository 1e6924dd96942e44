import { afterEach, expect, test } from 'vitest';
import { closeServers } from '../../../../checks/host/servers.ts';
import { firing, send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

test('Teams gets an Adaptive Card with buttons, in which output is no Markdown', async () => {
  const { url, requests } = await server({ status: 202 });
  expect(await send({ type: 'teams', url }, { ...firing, text: '_a_\nb' })).toMatchObject({
    kind: 'delivered',
  });
  const content = {
    type: 'AdaptiveCard',
    body: [firing.title, '_a_', 'b'].map((text) => ({ inlines: [{ type: 'TextRun', text }] })),
    actions: [{ url: firing.url }, { url: firing.ackUrl }],
  };
  expect(JSON.parse(requests[0]!.text)).toMatchObject({
    type: 'message',
    attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content }],
  });
});

test.each(['a\n', '"', '語'])('a long text of %j needs less than half of the 28 KB', async (part) => {
  const { url, requests } = await server({ status: 202 });
  await send({ type: 'teams', url }, { ...firing, text: part.repeat(30_000) });
  expect(Buffer.byteLength(requests[0]!.text)).toBeLessThan(14_000);
});

test.each([
  { status: 400, body: '{"error":{"code":"WorkflowTriggerIsNotEnabled"}}' },
  { status: 200, body: '<html>Sign in</html>' },
])('$body is tried again', async (reply) => {
  const { url } = await server(reply);
  expect(await send({ type: 'teams', url })).toMatchObject({ kind: 'retry' });
});
