/**
 * All proxies of the guide, also with a browser and with connections that are idle for longer than the
 * proxies allow.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { launchChromium } from '../chromium.ts';
import { nginxSetups, otherSetups } from './programs.ts';
import { checkId, testProxies } from './proxied-server.ts';

const setups = [...nginxSetups, ...otherSetups];
const timeoutMs = 120_000;
/** By default, HAProxy on Debian closes a silent connection after 50 s, and nginx after 60 s. */
const idleMs = 65_000;

describeWithPeers(
  'behind a proxy',
  ['nginx', 'haproxy', 'traefik', 'caddy', 'apache2', 'openssl', 'chromium-headless-shell'],
  () => {
    const { through } = testProxies(setups);

    test('idle streams and blocking queries stay open', async () => {
      await Promise.all(setups.map(({ name }) => through(name).expectDeliveries(() => pause(idleMs))));
    });

    test.each(setups)('$name: a person logs in, runs a check and sees a new failure', async ({ name }) => {
      const client = through(name);
      const browser = await launchChromium(timeoutMs);
      onTestFinished(() => browser.close());
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      page.setDefaultTimeout(timeoutMs);
      await page.goto(client.url);
      await page.getByRole('heading', { name: 'Log in' }).waitFor();
      await page.getByLabel('Token').fill(client.token);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: 'Latest events' }).waitFor();
      // The check passes first, which ends its start period.
      for (const Status of ['passing', 'critical']) {
        const node = { Node: `switch-${client.port}`, Address: '192.0.2.1', Check: { Name: 'ping', Status } };
        expect(await client.ask('PUT', '/v1/catalog/register', {}, JSON.stringify(node))).toBe('200 true');
      }
      await page.locator('.host tr', { hasText: `switch-${client.port} ping is critical` }).waitFor();
      await page.goto(`${client.url}/ui/nodes/server-1/checks/${encodeURIComponent(checkId)}`);
      await page.getByRole('button', { name: 'Run now' }).click();
      await page.getByText(/after \d+ ms: Memory/).waitFor();
    });
  },
);
