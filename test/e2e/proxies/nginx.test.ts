/** Debian's nginx. The other proxies, the browser and idle connections are in `all.release.test.ts`. */
import { expect, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { nginxSetups } from './programs.ts';
import { siteName, testProxies } from './proxied-server.ts';

describeWithPeers('behind nginx', ['nginx', 'openssl', 'curl'], () => {
  const { through, server } = testProxies(nginxSetups);

  test('the commands of the guide work', async () => {
    server().save(
      '.curlrc',
      `cacert rollcall.pem\nconnect-to ${siteName}:443:127.0.0.1:${through('nginx').port}\n`,
    );
    await server().follow('docs/how-to/serve-over-https.md#use-a-reverse-proxy', '3. See that it works');
  });

  test('a command reads events below a prefix', async () => {
    const { host } = server();
    const { loopbackUrl, token } = through('nginx with a prefix');
    const options = ['--http-addr', loopbackUrl, '--token', token, '--ca-file', `${host.home}/rollcall.pem`];
    expect(await host.runInProcess('events', '--after', '0', ...options)).toMatch(/^0 .*server-1/s);
  });
});
