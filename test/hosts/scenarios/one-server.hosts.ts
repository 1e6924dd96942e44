/** A person follows docs/tutorials/one-server.md, with the default settings. The router stands in for ntfy. */
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import type { Browser, Page } from 'playwright-core';
import { afterAll, expect } from 'vitest';
import { read } from '../../docs/documents.ts';
import { launchChromium } from '../../e2e/chromium.ts';
import { HttpServer } from '../../http/server.ts';
import { serveBlog } from '../blog.ts';
import { documentedBlock, follow } from '../documents.ts';
import { copyPackage, currentRelease } from '../packages.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('one-server');
const { step, router } = scenario;
const host = scenario.host('mon-1', { interfaces: { eth0: '10.20.0.11' }, hasCaddy: true });
const tutorial = 'docs/tutorials/one-server.md';
const [blog, publicPage] = ['https://blog.example.com', 'https://rollcall.example.com'];
const timeout = 120_000;
const phone: { title: string; click?: string }[] = [];
let heartbeats = 0;
let token: string;
let browser: Browser | undefined;
let page: Page;
afterAll(() => browser?.close());

/** Returns the name of a field or button, which the tutorial must have in bold. */
function named(name: string): string {
  expect(read(tutorial)).toContain(`**${name}**`);
  return name;
}

const field = (name: string) => page.getByLabel(named(name), { exact: true });
const press = (name: string, within = 'body') =>
  page
    .locator(within)
    .locator(`:is(a, button, summary):text-is("${named(name)}"):visible`)
    .first()
    .click();
const see = (shown: string) => page.getByText(shown).first().waitFor();
const titles = () => phone.map(({ title }) => title);

async function logIn(address: string): Promise<void> {
  await page.goto(`${address}/ui`);
  await field('Token').fill(token);
  await press('Log in', 'main');
  await see(named('Still to set up'));
}

async function openNotifications(): Promise<void> {
  await press('More');
  await press('Notifications', 'header');
}

async function changeUrl(url: string): Promise<void> {
  await press('Websites', 'header');
  await page.getByRole('link', { name: 'Blog', exact: true }).click();
  await press('Edit');
  await field('URL').fill(url);
  await press('Save');
  await see('Saved at');
}

step('the package is installed, and the operator logs in', async () => {
  const outside = new HttpServer(({ url, body }) => {
    if (url === '/beat') heartbeats++;
    else phone.push(JSON.parse(body));
    return { body: { event: 'message' } };
  });
  await Promise.all([
    router.listen(outside, 80),
    serveBlog(router, [host]),
    copyPackage(host, currentRelease),
  ]);
  await follow(host, tutorial, '1. Install and start rollcall');
  token = await host.run(documentedBlock(tutorial, '2. Log in', 'sh'), { user: 'admin' });
  // In the network of the host, the browser sees what it would see through the tunnel.
  const program = `${await mkdtemp(`${tmpdir()}/browser-`)}/chromium`;
  const script = `#!/bin/sh\nexec nsenter --net=${host.networkPath} chromium-headless-shell "$@"\n`;
  await writeFile(program, script, { mode: 0o755 });
  browser = await launchChromium(timeout, program);
  page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(timeout);
  await logIn('http://127.0.0.1:8500');
});

step('a website and a receiver are added, and the phone gets a test message without a link', async () => {
  await press('Add a website');
  await field('URL').fill(blog);
  await field('Title').fill('Blog');
  await press('Test');
  await see('200 OK');
  await press('Save');
  await see('Saved at');
  await openNotifications();
  await press('Add a receiver', 'main');
  await field('Type').selectOption('ntfy');
  await field('Topic URL').fill('http://hooks.example.com/topic');
  await press('Test');
  await expect.poll(titles).toEqual(['Test message from rollcall on mon-1']);
  await press('Save');
  await see('0 waiting');
});

step('the phone hears of a failure and of the recovery', async () => {
  await changeUrl(`${blog}/missing`);
  await expect.poll(titles, { timeout }).toContain('Blog is down: 404 Not Found');
  await changeUrl(blog);
  await expect
    .poll(() => titles().slice(2), { timeout })
    .toEqual([expect.stringMatching(/^Blog has recovered/)]);
  expect(JSON.stringify(phone)).not.toContain('127.0.0.1');
});

step('behind Caddy, messages get a link, and the heartbeat ends the list', async () => {
  await follow(host, tutorial, '6. Put a proxy in front, for HTTPS');
  // No public authority can be reached.
  await host.run("sed -i '1i {\\nlocal_certs\\n}' /etc/caddy/Caddyfile && systemctl restart caddy");
  const overHttps = `curl --insecure --silent --resolve rollcall.example.com:443:127.0.0.1 ${publicPage}/ui`;
  await expect.poll(() => host.attempt(overHttps)).toMatchObject({ exitCode: 0 });
  await logIn(publicPage);
  await openNotifications();
  await press(`Enter ${publicPage} as the link`);
  await press('Use these values');

  const heartbeat = 'section:has(h2:text-is("Heartbeat"))';
  await field('Heartbeat URL').fill('http://hooks.example.com/beat');
  await press('Test', heartbeat);
  await expect.poll(() => heartbeats).toBe(1);
  await press('Save', heartbeat);
  await expect.poll(() => heartbeats, { timeout }).toBeGreaterThan(1);
  await host.run('rollcall notify test ntfy');
  expect(phone.at(-1)!.click).toContain(publicPage);
  await page.goto(`${publicPage}/ui`);
  await see('Latest events');
  expect(await page.getByText('Still to set up').count()).toBe(0);
});
