/** Follows the guide in a browser. A client agent serves the page, behind a proxy with a path prefix. */
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Token } from '../../agent/api/http/consul/acl-schemas.ts';
import { rollcall } from '../agent/cli/harness.ts';
import { closeServers, httpServer } from '../checks/host/servers.ts';
import { documentedBlock } from '../hosts/documents.ts';
import { describeWithPeers } from '../peers.ts';
import { clientSecret, startProvider } from '../server/api/acl/sso/providers.ts';
import { type TestAgent, TestFleet } from './agents.ts';
import { launchChromium } from './chromium.ts';
import { openPage, submitProviderForms } from './provider-forms.ts';

const screenshots = fileURLToPath(new URL('../../.rollcall/screenshots', import.meta.url));
const root = randomUUID();
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

describeWithPeers('single sign-on', ['chromium-headless-shell'], () => {
  let fleet: TestFleet;
  let servers: TestAgent[];
  let web: TestAgent;
  let browser: Browser;
  let provider: Awaited<ReturnType<typeof startProvider>>;
  let pageUrl: string;
  const run = (words: string[]) => rollcall([...words, '--http-addr', web.url, '--token', root]);
  const sessions = async () => (await web.get<Token[]>(`/v1/acl/tokens?authmethod=sso&token=${root}`))!;

  beforeAll(async () => {
    fleet = await TestFleet.create();
    const port = await httpServer((incoming, response) => {
      const { method, headers, url = '' } = incoming;
      if (!url.startsWith('/mon/')) return void response.writeHead(404).end();
      const outgoing = request(web.url + url.slice(4), { method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
      );
      incoming.pipe(outgoing).on('error', () => response.destroy());
    });
    pageUrl = `http://mon.test:${port}/mon`;
    provider = await startProvider(`${pageUrl}/ui/oidc/callback`);
    const acl = `enabled: true, default_policy: deny, tokens: {agent: ${root}`;
    await writeFile(
      `${fleet.folder}/server.yaml`,
      `acl: {${acl}, initial_management: ${root}}}\nnotify: {page_url: "${pageUrl}"}`,
    );
    await writeFile(
      `${fleet.folder}/web.yaml`,
      `acl: {${acl}}}\nchecks: [{id: queue, name: queue, ttl: 1h, status: passing}]`,
    );
    await writeFile(`${fleet.folder}/secret`, clientSecret);
    [servers, browser] = await Promise.all([
      fleet.startServers(3, ['--config', `${fleet.folder}/server.yaml`]),
      launchChromium(120_000),
    ]);
    web = await fleet.start('web', ['--join', servers[0]!.gossip, '--config', `${fleet.folder}/web.yaml`]);
    await fleet.until('the token works', sessions);
    await web.fetch('PUT', `/v1/agent/check/pass/queue?token=${root}`);
    await web.fetch('PUT', `/v1/agent/check/fail/queue?token=${root}`);
    const command = documentedBlock('docs/how-to/single-sign-on.md', 'Say who may do what', 'sh')
      .replace('https://id.example.com', provider.issuer)
      .replace(' secret ', ` ${fleet.folder}/secret `);
    expect(await run(command.match(/[^\s\\]+/g)!.slice(2))).toMatchObject({ code: 0 });
  });

  afterAll(async () => {
    await browser?.close();
    await fleet?.stop();
    closeServers();
  });

  async function openAsRoot(url: string): Promise<Page> {
    const page = await openPage(browser, url);
    await page.evaluate(`localStorage.setItem('rollcall-token', '${root}')`);
    await page.reload();
    return page;
  }

  /** Kills the leader while a person fills in a form, and while another one looks at the leader's own page. */
  async function changeLeaderBelowOpenPages(): Promise<void> {
    const address = await web.get<string>('/v1/status/leader');
    const leader = servers.find(({ ports }) => address!.endsWith(`:${ports.server}`))!;
    const ofLeader = await openAsRoot(`${leader.url}/ui`);
    const page = await openAsRoot(`${web.url}/ui/nodes/web`);
    for (const each of [ofLeader, page]) await each.getByText(`Leader: ${leader.name}.`).waitFor();
    await button(page, 'Silence …').click();
    await page.getByLabel('Reason').fill('during the election');
    if (await page.getByLabel('Your name').isVisible()) await page.getByLabel('Your name').fill('Bob');

    await leader.process.kill();
    // An election may outlast the request. The form then keeps its text, and a second try adds no twin.
    const [saved, refused] = [page.getByText(/^Silenced until/), page.locator('form [role=alert]')];
    await button(page, 'Silence').press('Enter');
    await fleet.until('the silence is saved', async () => {
      if (await refused.isVisible()) await button(page, 'Silence').press('Enter');
      return saved.isVisible();
    });
    expect(await web.get(`/v1/silences?token=${root}`)).toMatchObject([{ Reason: 'during the election' }]);

    // Without a reload, the page names the new leader, and has the events of both leaders once.
    await page.getByText(new RegExp(`Leader: (?!${leader.name})server-\\d`)).waitFor();
    await web.fetch('PUT', `/v1/agent/check/pass/queue?token=${root}`);
    const events = page.locator('.events > li');
    for (const text of ['critical to passing', 'added the silence', 'passing to critical'])
      await events.filter({ hasText: text }).waitFor();
    await page.locator('.problems').waitFor({ state: 'detached' });
    expect(await page.locator('main.stale, [role=alert]').count()).toBe(0);

    await ofLeader.getByText(`The agent ${leader.name} does not respond`).waitFor();
    expect(await ofLeader.locator('main.stale').count()).toBe(1);
    for (const each of [ofLeader, page]) await each.close();
  }

  test('a person without a rule sees their groups, and gets no token', async () => {
    const page = await openPage(browser, `${pageUrl}/ui`);
    await button(page, 'Sign in').waitFor();
    await page.screenshot({ path: `${screenshots}/sign-in.png` });
    await button(page, 'Sign in').click();
    await submitProviderForms(page, 'eve');
    await page.getByText('Groups: sales, interns').waitFor();
    await page.screenshot({ path: `${screenshots}/sign-in-no-rule.png` });
    expect(await sessions()).toEqual([]);
  });

  test('a link to another address opens after the sign-in, and the session outlasts the provider', async () => {
    const page = await openPage(browser, `${servers[0]!.url}/ui/nodes/web?q=a`);
    await button(page, 'Sign in').click();
    await submitProviderForms(page, 'ada');
    await page.getByText('Logged in as Ada Lovelace').waitFor();
    expect(page.url()).toBe(`${pageUrl}/ui/nodes/web?q=a`);
    const { AccessorID } = (await sessions())[0]!;
    expect(servers.flatMap(({ process }) => process.lines).find((line) => line.includes(AccessorID))).toMatch(
      /Ada Lovelace.*subject \W+ada\W+email \W+ada@example.com/,
    );

    provider.intercept = ({ socket }) => socket.destroy();
    onTestFinished(() => {
      provider.intercept = null;
    });
    await page.goto(`${pageUrl}/ui`);
    await page.getByRole('button', { name: 'Acknowledge' }).first().click();
    await page.locator('main').getByText('Ada Lovelace').first().waitFor();
    await button(page, 'Log out').click();
    await button(page, 'Sign in').waitFor();
    expect(await sessions()).toEqual([]);
  });

  test('open pages and a sign-in survive the death of the leader, and the end of the session is explained', async () => {
    const page = await openPage(browser, `${pageUrl}/ui`);
    await button(page, 'Sign in').click();
    await page.locator('[name=login]').waitFor();
    await changeLeaderBelowOpenPages();
    await submitProviderForms(page, 'ada');
    await page.getByText('Logged in as Ada Lovelace').waitFor();

    await run(['sso', 'remove']);
    await page.reload();
    await page.getByText('Your session has expired or was ended').waitFor();
    expect(fleet.agents.flatMap(({ process }) => process.lines).join()).not.toContain(clientSecret);
  });
});
