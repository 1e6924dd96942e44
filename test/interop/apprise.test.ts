/** The receiver `apprise` with the real program. */
import { afterEach, expect, test, vi } from 'vitest';
import { closeServers } from '../checks/host/servers.ts';
import { describeWithPeers } from '../peers.ts';
import { firing, resolved, send } from '../server/notify/deliver/receivers/notifications.ts';
import { server } from '../server/notify/deliver/receivers/recording-server.ts';

const receiver = (scheme: string, url: string) =>
  ({ type: 'apprise', url: `${url.replace('http', scheme)}/T0KEN` }) as const;

describeWithPeers('apprise', ['apprise'], () => {
  afterEach(closeServers);
  afterEach(() => void vi.unstubAllEnvs());

  test('Gotify gets the text, the links, and a title that looks like an option', async () => {
    const { url, requests } = await server();
    const title = '--help: Büro 日本 is down';
    expect(await send(receiver('gotify', url), { ...firing, title })).toMatchObject({ kind: 'delivered' });
    expect(requests[0]!.headers['x-gotify-key']).toBe('T0KEN');
    expect(JSON.parse(requests[0]!.text)).toMatchObject({
      title,
      message: `${firing.text}\nOpen: ${firing.url}\nAcknowledge: ${firing.ackUrl}`,
    });
  });

  test('a recovery without a text is delivered, through the proxy of the agent', async () => {
    const { url, requests } = await server();
    vi.stubEnv('http_proxy', url);
    await send(receiver('json', 'http://chat.invalid'), { ...resolved, text: '', url: '' });
    expect(JSON.parse(requests[0]!.text)).toMatchObject({ type: 'success', message: resolved.title });
  });

  test.each([
    ['gotify', 'apprise exited with code 1'],
    ['gotfy', 'apprise does not understand the URL'],
  ])('a failed test of %s:// says "%s", without the token', async (scheme, reason) => {
    const { url } = await server({ status: 500 });
    const result = await send(receiver(scheme, url), { ...firing, kind: 'test' });
    expect(result).toEqual({ kind: 'retry', reason: expect.stringContaining(reason) });
    expect(JSON.stringify(result)).not.toContain('T0KEN');
  });
});
