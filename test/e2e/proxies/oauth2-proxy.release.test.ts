import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { closeServers } from '../../checks/host/servers.ts';
import { describeWithPeers } from '../../peers.ts';
import { freePort } from '../../ports.ts';
import { clientSecret, startProvider } from '../../server/api/acl/sso/providers.ts';
import { TestFleet } from '../agents.ts';
import { launchChromium } from '../chromium.ts';
import { openPage, submitProviderForms } from '../provider-forms.ts';

describeWithPeers('the page behind oauth2-proxy', ['chromium-headless-shell', 'oauth2-proxy'], () => {
  test('reports an expired session, and signs in again', async () => {
    const fleet = await TestFleet.create();
    onTestFinished(() => fleet.stop());
    onTestFinished(closeServers);
    const [server] = await fleet.startServers(1);
    const url = `http://127.0.0.1:${await freePort()}`;
    const { issuer } = await startProvider(`${url}/oauth2/callback`);
    const flags = `--provider=oidc --oidc-issuer-url=${issuer} --client-id=rollcall --client-secret=${clientSecret}
      --http-address=${url} --redirect-url=${url}/oauth2/callback --upstream=${server!.url} --email-domain=*
      --cookie-secret=${'a'.repeat(32)} --cookie-secure=false --skip-provider-button`;
    const proxy = spawn('oauth2-proxy', flags.split(/\s+/), { stdio: 'ignore' });
    onTestFinished(() => void proxy.kill('SIGKILL'));
    await fleet.until('the proxy responds', () => fetch(`${url}/ping`).catch(() => undefined));
    const browser = await launchChromium(120_000);
    onTestFinished(() => browser.close());

    const page = await openPage(browser, `${url}/ui/nodes/server-1`);
    await submitProviderForms(page, 'ada');
    await page.getByRole('heading', { name: 'server-1' }).waitFor();
    await page.context().clearCookies();
    const banner = page.getByRole('complementary', { name: 'Connection' });
    expect(await banner.textContent()).toContain('Your session has expired');
    await banner.getByRole('button').click();
    await submitProviderForms(page, 'ada');
    await page.getByRole('heading', { name: 'server-1' }).waitFor();
  });
});
