/** The web page in a real browser. Screenshots are written to `.rollcall/screenshots/`. */

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { ApiProblemList } from '../../agent/api/http/notify/problems-schemas.ts';
import { errorCodeHeader } from '../../proto/errors.ts';
import { rollcall } from '../agent/cli/harness.ts';
import { forward } from '../http/forward.ts';
import { serve } from '../http/serve.ts';
import { describeWithPeers } from '../peers.ts';
import { type TestAgent, TestFleet } from './agents.ts';
import { launchChromium } from './chromium.ts';
import { findBarriers, photograph } from './page-checks.ts';

/** For every step: a busy machine may take long. */
const timeout = 120_000;
const markup = '<img src="x" onerror="document.title = 1">';
const config = `
enable_local_script_checks: true
checks: [{id: queue, name: mail queue, args: [echo, empty], interval: 1h, timeout: 1m, status: passing, labels: {team: mail}}]
status_page:
  title: Example status
  groups: [{name: Website, services: [{service: shop, name: Online shop}]}]
  incidents: [{title: Orders fail, text: We are investigating., start: 2026-01-01T10:00:00Z}]
`;

describeWithPeers('the web page', ['chromium-headless-shell'], () => {
  let fleet: TestFleet;
  let server: TestAgent;
  let web: TestAgent;
  let browser: Browser;
  let page: Page;
  const errors: string[] = [];

  beforeAll(async () => {
    fleet = await TestFleet.create();
    [server] = (await fleet.startServers(1)) as [TestAgent];
    const file = join(fleet.folder, 'web.yaml');
    await writeFile(file, config);
    web = await fleet.start('web', ['--join', server.gossip, '--config', file]);
    await fleet.until('the agent responds', () => web.get('/v1/agent/self'));
    const Checks = [{ CheckID: 'shop-http', Name: 'shop answers', TTL: '1h', Status: 'passing' }];
    await web.fetch('PUT', '/v1/agent/service/register', { Name: 'shop', Tags: ['http'], Checks });
    await fleet.until('a lock is held', async () => {
      const { body } = await server.fetch('PUT', '/v1/session/create', { Name: 'backup', Checks: [] });
      const id = /"ID":"(.*)"/.exec(body)?.[1];
      return (await server.fetch('PUT', `/v1/kv/jobs/backup/.lock?acquire=${id}`)).body === 'true';
    });
    browser = await launchChromium(timeout);
    page = await browser.newPage();
    page.setDefaultTimeout(timeout);
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) errors.push(message.text());
    });
  });

  /** Each test begins with running agents and a failed check. */
  beforeEach(async () => {
    for (const agent of [server, web]) if (!agent.process.running) agent.restart();
    await fleet.until('the failure is recorded', async () => {
      await setCheck('critical', `503 Service Unavailable\n${markup}`).catch(() => {});
      // The problem of the service counts 3 s after that of its check.
      const list = await web.get<ApiProblemList>('/v1/problems');
      return list?.Problems.some(({ Kind, Expected }) => Kind === 'service' && !Expected);
    });
  });

  afterAll(async () => {
    await browser?.close();
    await fleet?.stop();
  });

  async function setCheck(Status: string, Output: string): Promise<void> {
    await web.fetch('PUT', '/v1/agent/check/update/shop-http', { Status, Output });
  }

  async function open(path: string, heading: string): Promise<void> {
    await page.goto(`${web.url}${path}`);
    await waitForHeading(heading);
  }

  async function waitForHeading(name: string): Promise<void> {
    await page.getByRole('heading', { level: 1, name, exact: true }).waitFor();
  }

  test('shows failures first, as they happen', async () => {
    // The check, and its service without a healthy instance.
    await open('/ui', '1 problem');
    expect(await page.title()).toMatch(/^\(1\)/);
    expect(await page.locator('.problems > li .name').allTextContents()).toEqual(['shop is down']);
    expect(await page.locator('nav .badge').textContent()).toBe('1 open');
    await page.locator('.host tr', { hasText: 'web shop answers is critical' }).waitFor();
    // The output is text, not markup.
    await page.getByText(markup).first().waitFor();
    // Both lines of the output are visible.
    const hiddenPixels =
      'const { scrollHeight, clientHeight } = document.querySelector(".related .output"); scrollHeight - clientHeight';
    expect(await page.evaluate(`{ ${hiddenPixels} }`)).toBe(0);
    await setCheck('passing', '200 OK');
    await waitForHeading('Everything is passing');
    await setCheck('critical', '503 Service Unavailable');
    await waitForHeading('1 problem');
    expect(errors).toEqual([]);
  });

  test('the report is downloaded as CSV, by code that the page loads only then', async () => {
    await open('/ui/report', 'Report');
    const download = page.waitForEvent('download');
    await page.getByText('Download as CSV').click();
    expect(await readFile(await (await download).path(), 'utf8')).toMatch(
      /^\uFEFFkind,name,.*\nservice,shop,/s,
    );
  });

  test.each([
    ['overview', '/ui', '1 problem', 'shop answers'],
    ['check', '/ui/nodes/web/checks/shop-http', 'shop answers', 'Passing by day'],
    ['node', '/ui/nodes/web', 'web', 'Available by day'],
    ['report', '/ui/report', 'Report', 'Download as CSV'],
    ['service', '/ui/services/shop', 'shop', 'Available by day'],
    ['checks', '/ui/checks', 'Checks', 'mail queue'],
    ['status-page', '/status', 'Example status', 'All services are down'],
    ['services', '/ui/services', 'Services', 'shop'],
    ['hosts', '/ui/hosts', 'Hosts', 'shop answers is critical'],
    ['locks', '/ui/locks', 'Locks', 'jobs/backup/.lock'],
    ['events', '/ui/events?status=critical', 'Events', 'shop answers'],
    ['notifications', '/ui/notifications', 'Notifications', 'there is no receiver'],
    ['cluster', '/ui/cluster', 'Cluster', 'Members, as web sees them'],
  ])('%s: fits on a phone, and people with a screen reader can use it', async (name, path, heading, text) => {
    await open(path, heading);
    await page.getByText(text).first().waitFor();
    await photograph(page, name);
    // Most pages have the colours of these two.
    const schemes =
      name === 'overview' || name === 'check' ? (['light', 'dark'] as const) : (['light'] as const);
    expect(await findBarriers(page, ...schemes)).toEqual([]);
  });

  test('the report leaves out empty columns', async () => {
    await open('/ui/report', 'Report');
    await page.locator('th', { hasText: 'Name' }).waitFor({ state: 'attached' });
    expect(await page.locator('th').allTextContents()).not.toContain('Maintenance');
  });

  test('filters by label and tag, and groups; the address keeps the selection', async () => {
    await open('/ui/checks', 'Checks');
    await page.getByLabel('Label', { exact: true }).selectOption('team=mail');
    await page.reload();
    await page.getByText('1 of 2 checks match').waitFor();
    expect(await page.locator('tbody a').allTextContents()).toEqual(['mail queue']);
    await open('/ui/checks?tag=http&group=team', 'Checks');
    await page.locator('summary', { hasText: 'No team' }).waitFor();
    await page.getByRole('link', { name: 'shop answers' }).waitFor();
    expect(await page.locator('.group').count()).toBe(1);
  });

  test('the header has one row at every width, and "More" works with the keyboard', async () => {
    await open('/ui', '1 problem');
    const more = page.getByRole('button', { name: 'More', exact: true });
    // The narrowest window for each number of entries.
    for (const [at, width] of [320, 368, 464, 560, 768, 896].entries()) {
      await page.setViewportSize({ width, height: 800 });
      await expect.poll(() => page.locator('nav > a').count()).toBe(at + 1);
      const box = (await more.boundingBox())!;
      expect(box.x + box.width).toBeLessThanOrEqual(width);
      expect((await page.locator('header').boundingBox())!.height).toBeLessThan(2 * box.height);
    }
    const isOpen = () => page.getByRole('link', { name: 'Cluster' }).isVisible();
    await more.press('Enter');
    await expect.poll(isOpen).toBe(true);
    expect(await findBarriers(page, 'light')).toEqual([]);
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Escape');
    await expect.poll(isOpen).toBe(false);
    await page.keyboard.press('Space');
    await expect.poll(isOpen).toBe(true);
    await page.locator('h1').click();
    await expect.poll(isOpen).toBe(false);
    await more.press('Enter');
    await page.keyboard.press('End');
    await page.keyboard.press('Enter');
    await waitForHeading('Cluster');
    expect(await isOpen()).toBe(false);
  });

  test('a pasted line of the events is found, and a period has an address', async () => {
    await open('/ui/events?status=critical', 'Events');
    const lines = page.locator('.events > li');
    const [sentence] = await lines.locator('> span:nth-child(2)').allInnerTexts();
    await open('/ui/events', 'Events');
    await page.getByLabel('Search events').fill(`${sentence} 20:41:07, 3 min ago`);
    await expect
      .poll(async () => new Set(await lines.locator('> span:nth-child(2)').allInnerTexts()))
      .toEqual(new Set([sentence]));
    await page.getByLabel('Until').fill('2020-01-01T10:00');
    await page.reload();
    await page.getByText('No events.').waitFor();
    expect(await page.getByLabel('Until').inputValue()).toBe('2020-01-01T10:00');
  });

  test("the events of one service have its host's silence, and the menu resets the selection", async () => {
    const silence = (id: string, fields: object) =>
      web.fetch('PUT', `/v1/silences/${id}`, { For: '1h', By: 'Ben', Reason: `about ${id}`, ...fields });
    onTestFinished(async () => {
      for (const id of ['host', 'shop', 'db'])
        await fetch(`${web.url}/v1/silences/${id}`, { method: 'DELETE' });
      await web.fetch('PUT', '/v1/agent/service/deregister/shop-db');
    });
    await web.fetch('PUT', '/v1/agent/service/register', { Name: 'shop-db' });
    await fleet.until('it is registered', async () =>
      (await web.get<[]>('/v1/catalog/service/shop-db'))?.at(0),
    );
    await silence('host', { Node: 'web' });
    await silence('db', { Service: 'shop-db' });
    await silence('shop', { Service: 'shop', For: '2h' });
    await open('/ui/services/shop', 'shop');
    await page.locator('.banner', { hasText: 'about host' }).waitFor();
    await page.getByLabel('From').fill('2020-01-01T10:00');
    await page.getByRole('link', { name: 'Open in Events' }).click();
    await waitForHeading('Events');
    for (const id of ['host', 'shop']) await page.locator('.events').getByText(`about ${id}`).waitFor();
    expect(await page.locator('.events').textContent()).not.toContain('shop-db');
    expect(await page.getByLabel('Service').inputValue()).toBe('shop');
    expect(await page.getByLabel('From').inputValue()).toBe('2020-01-01T10:00');
    // Only the hosts of a service can have this status.
    await page.getByLabel('Status').selectOption('alive');
    await expect.poll(() => page.locator('.events > li, main > p.quiet').count()).toBe(1);
    await page.getByRole('button', { name: 'More', exact: true }).click();
    await page.getByRole('link', { name: 'Events', exact: true }).click();
    await page.locator('.events').getByText('about db').waitFor();
    expect(await page.getByLabel('From').inputValue()).toBe('');

    // A question says what stays silenced, and does not outlast its page.
    await open('/ui/services', 'Services');
    await page.getByRole('link', { name: 'shop', exact: true }).click();
    await page.getByRole('button', { name: 'End the silence …' }).first().click();
    await page
      .getByRole('dialog')
      .getByText(/Failures there stay silent/)
      .waitFor();
    await page.getByRole('dialog').getByText('about host').waitFor();
    await page.goBack();
    await waitForHeading('Services');
    expect(await page.getByRole('dialog').count()).toBe(0);
    expect(await web.get<[]>('/v1/silences')).toHaveLength(3);
  });

  test('the message about an outage ends with it', async () => {
    await open('/ui/nodes/web/checks/queue', 'mail queue');
    await page.route('**/v1/health/run/**', (route) =>
      route.fulfill({ status: 500, body: 'No cluster leader', headers: { [errorCodeHeader]: 'NO_LEADER' } }),
    );
    await page.route('**/v1/lists/**', (route) => route.abort());
    onTestFinished(() => page.unrouteAll());
    await page.getByRole('button', { name: 'Run now' }).click();
    await page.getByText('That failed').waitFor();
    await page.unrouteAll();
    await page.getByText('The last attempt failed while the connection was down').waitFor();
  });

  test('the events drop a selected status that no problem can have', async () => {
    await open('/ui/events?status=failed', 'Events');
    await page.getByLabel('Kind').selectOption('problem.*');
    await page.waitForURL((url) => !url.searchParams.has('status'));
    await page.getByText('A problem of').first().waitFor();
  });

  test('runs a check, silences it and starts maintenance, with the keyboard', async () => {
    const press = (name: string) => page.getByRole('button', { name, exact: true }).press('Enter');
    const submit = async (form: string) => {
      await press(form);
      await page.getByLabel('Reason').fill('new disk');
      await page.getByLabel('Your name').fill('Ada');
      await page.keyboard.press('Enter');
    };
    await open('/ui/nodes/web/checks/queue', 'mail queue');
    await press('Run now');
    await page.getByText(/passing after \d+ ms: empty/).waitFor();
    await submit('Silence …');
    await page.getByText('by Ada: new disk').waitFor();
    await press('End the silence …');
    await press('End the silence');
    await page.getByText('by Ada: new disk').waitFor({ state: 'detached' });
    await open('/ui/services/shop', 'shop');
    await submit('Maintenance …');
    await page.getByText(/In maintenance until .+: new disk \(Ada\)/).waitFor();
    await press('End maintenance');
    await page.getByText('In maintenance').waitFor({ state: 'detached' });
    expect(errors).toEqual([]);
  });

  test('acknowledges and releases a problem', async () => {
    await open('/ui/nodes/web/checks/shop-http', 'shop answers');
    await page.getByRole('button', { name: 'Acknowledge …' }).press('Enter');
    await page.getByLabel('Your name').fill('Ada');
    await page.keyboard.press('Enter');
    await page.locator('.acknowledged').getByText('Acknowledged by Ada').waitFor();
    await page.getByRole('button', { name: 'Release …' }).press('Enter');
    await page.getByRole('button', { name: 'Release', exact: true }).press('Enter');
    await page.getByRole('button', { name: 'Acknowledge …' }).waitFor();
  });

  test('does not say that everything is passing when the problems cannot be read', async () => {
    await setCheck('passing', '200 OK');
    await open('/ui', 'Everything is passing');
    await page.route('**/v1/lists/problems?*', (route) => route.fulfill({ status: 500 }));
    onTestFinished(() => page.unrouteAll());
    await waitForHeading('The current state is unknown');
    expect(await page.title()).toMatch(/^\(!\)/);
  });

  test('a new page shows the last recorded failures when the problems cannot be read', async () => {
    await page.route('**/v1/lists/problems?*', (route) =>
      route.fulfill({ status: 500, body: 'No cluster leader' }),
    );
    onTestFinished(() => page.unrouteAll());
    await open('/ui', 'The current state is unknown');
    expect(await page.locator('.problems').textContent()).toMatch(/was critical\s*web: shop answers/);
  });

  test('the links of a notification work below the path of a proxy, with a host name and without TLS', async () => {
    const outside: string[] = [];
    const proxy = await serve({
      raw: (incoming, response) => {
        const { url = '' } = incoming;
        if (!url.startsWith('/rollcall/') && url !== '/favicon.ico') outside.push(url);
        forward(agent.url + url.replace(/^\/rollcall/, ''), incoming, response);
      },
    });
    const pageUrl = `http://mon.test:${proxy.port}/rollcall/`;
    const file = join(fleet.folder, 'proxied.yaml');
    const message = join(fleet.folder, 'message.json');
    await writeFile(
      file,
      `checks: [{id: "disk:/var", name: Disk, ttl: 1h, status: critical, start_period: 0s, affects_discovery: false}]
status_page: {title: Example status}
notify: {page_url: "${pageUrl}", receivers: [{name: ops, type: exec, args: [tee, "${message}"]}]}`,
    );
    const agent = await fleet.start('proxied', ['--dev', '--config', file]);
    const links: { URL: string; AckURL: string } = await fleet.until('the failure is notified', () =>
      readFile(message, 'utf8')
        .then(JSON.parse)
        .catch(() => undefined),
    );
    await page.goto(links.AckURL);
    await page.getByLabel('Your name').fill('Bob');
    await page.getByRole('button').click();
    await page.getByText('Acknowledged by Bob').waitFor();
    await page.getByRole('link', { name: 'Open the problem' }).click();
    await waitForHeading('Disk');
    expect(page.url()).toBe(links.URL);
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.locator('.problems').getByText('Acknowledged by Bob').waitFor();
    expect(page.url()).toBe(`${pageUrl}ui`);
    await page.goto(`${pageUrl}status`);
    await waitForHeading('Example status');
    expect(outside).toEqual([]);
    await agent.process.kill();
  });

  test('an outage of many nodes is one entry; long lists have pages, and the search covers all rows', async () => {
    const agent = await fleet.start('many', ['--dev']);
    const register = (n: number) =>
      agent.fetch('PUT', '/v1/catalog/register', {
        Node: `host-${n}`,
        Address: '192.0.2.1',
        NodeMeta: { zone: 'b', rack: `r${n % 3}` },
        Check: {
          CheckID: 'disk',
          Status: 'critical',
          Output: 'x'.repeat(4_000),
          Definition: { StartPeriodMs: 0 },
        },
      });
    await fleet.until(
      'the agent leads',
      async () => (await agent.get<string>('/v1/status/leader')) || undefined,
    );
    await Promise.all(Array.from({ length: 120 }, (_, n) => register(n)));
    await page.goto(`${agent.url}/ui`);
    await waitForHeading('120 problems on 1 card');
    expect(await page.locator('.problems .badge').allTextContents()).toEqual(['120 problems']);
    expect(await page.locator('.problems .output').textContent()).toMatch(/^host-\d+: x/);
    await page.getByText('All have zone=b').waitFor();
    await page.setViewportSize({ width: 1440, height: 900 });
    const card = (await page.locator('.problems').boundingBox())!;
    const map = (await page.getByRole('heading', { name: 'Map of all hosts' }).boundingBox())!;
    expect(map.y).toBeGreaterThan(card.y + card.height);
    await page.getByLabel('Group by').selectOption('zone');
    await page.getByRole('heading', { name: 'zone b 120 of 120' }).waitFor();
    await page.getByLabel('Group by').selectOption('rack');
    await page.getByRole('heading', { name: 'rack r2 40 of 40' }).waitFor();
    const focusAfter = async (key: string) => {
      await page.keyboard.press(key);
      return page.evaluate('document.activeElement.ariaLabel');
    };
    await page.getByLabel('Group by').focus();
    expect(await focusAfter('Tab')).toBe('host-0: critical');
    expect(await focusAfter('ArrowRight')).toBe('host-3: critical');
    expect(await focusAfter('ArrowDown')).toBe('host-1: critical');
    await page.keyboard.press('Tab');
    expect(await page.locator('.map :focus').count()).toBe(0);
    expect(await findBarriers(page, 'light')).toEqual([]);
    await page.getByText('host-0, host-1').click();
    await page.getByRole('button', { name: 'Next' }).click();
    await page.getByText('101 to 120 of 120 are shown').waitFor();
    await page.getByRole('link', { name: 'host-119' }).first().waitFor();
    await page.getByRole('button', { name: 'Acknowledge …' }).click();
    await page.getByLabel('Your name').fill('Ada');
    await page.getByRole('button', { name: 'Acknowledge all 120' }).click();
    await page
      .getByText('acknowledged by Ada', { exact: false })
      .filter({ hasNotText: ' of 120' })
      .first()
      .waitFor();
    await page.getByRole('button', { name: 'More', exact: true }).click();
    await page.getByRole('link', { name: 'Checks', exact: true }).click();
    await page.getByText('1 to 100 of 120 are shown').waitFor();
    await page.getByRole('searchbox').fill('host-99');
    await page.getByText('1 of 120 checks match').waitFor();
    expect(errors).toEqual([]);
    await agent.process.kill();
  });

  test('says why a host was gone, with its last failure and in its events', async () => {
    await web.process.kill();
    await page.goto(`${server.url}/ui/nodes/web`);
    await page.locator('.story.bad').waitFor();
    web.restart();
    const sentence = /Gone for .*: the agent crashed or was killed/;
    await page.locator('.story').getByText(sentence).waitFor();
    await page.locator('.changes').getByText(sentence).first().waitFor();
    await photograph(page, 'returned');
  });

  test('keeps the problems and instances of a host that was shut down', async () => {
    web.process.signal('SIGTERM');
    await fleet.until('the agent has stopped', async () => !web.process.running);
    await page.goto(`${server.url}/ui`);
    await page.getByText('No result since the agent last stopped. Last output: 503').waitFor();
    await page.getByText('1 of 2 hosts alive, 1 expected back').waitFor();
    await page.locator('.host tr', { hasText: 'web shut down, expected back' }).waitFor();
    await page.getByRole('link', { name: /shop 0 of 1/ }).waitFor();
    await photograph(page, 'shut-down');
    await page.goto(`${server.url}/ui/services/shop`);
    await page.getByText('Its host web was shut down, and is expected back.').waitFor();
    await page.goto(`${server.url}/ui/nodes`);
    await page.locator('tr', { hasText: 'web shut down, expected back' }).getByRole('link').click();
    await page.getByText(/web was shut down at .* and is expected back/).waitFor();
    await photograph(page, 'expected-back');
    expect(await rollcall(['checks', 'web', '--http-addr', server.url])).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^web was shut down at .* and is expected back/),
    });
    web.restart();
    await page.getByText(/The agent on web restarted/).waitFor();
    await photograph(page, 'restarted');
  });

  test('a host, a cron job and a website have their figures, on their own pages and on the overview', async () => {
    const file = join(fleet.folder, 'resources.yaml');
    await writeFile(
      file,
      `checks:
  - {id: a, load: 5, warning: never, critical: never, interval: 1s}
  - {id: b, memory: true, interval: 1s}
  - {id: c, disk: /, interval: 1s}`,
    );
    const agent = await fleet.start('measured', ['--dev', '--config', file]);
    const busy = await serve(() => ({ status: 429 }));
    const applied = join(fleet.folder, 'applied.yaml');
    await writeFile(
      applied,
      `cron_jobs: [{name: backup, every: 2h, grace: 10m}]
targets: [{name: blog, checks: [{id: home, http: "${server.url}/ui", interval: 1s}]},
  {name: busy, checks: [{id: home, http: "${busy.url}", interval: 1s}]}]`,
    );
    await fleet.until(
      'the file is applied',
      async () => (await rollcall(['apply', applied, '--http-addr', agent.url])).code === 0,
    );
    await page.goto(`${agent.url}/ui/nodes/measured`);
    await expect
      .poll(() => page.locator('main > section').first().locator('figcaption').allTextContents())
      .toEqual(
        [/Disks[\d.]+ %$/, /Memory[\d.]+ %$/, /Load[\d.]+$/].map((text) => expect.stringMatching(text)),
      );
    await photograph(page, 'host');
    expect(await findBarriers(page, 'light')).toEqual([]);

    await page.goto(`${agent.url}/ui/nodes/backup`);
    await page.getByRole('button', { name: 'Show the secret URL' }).click();
    const url = await page.getByText('/v1/ping/').textContent();
    for (const end of ['/start', '/3', '']) await fetch(url + end, { method: 'POST' });
    await page.reload();
    await page.locator('tr', { hasText: /failed.*3$/ }).waitFor();
    await page.locator('tr', { hasText: 'succeeded' }).waitFor();
    expect(await page.locator('.facts').textContent()).toMatch(/every 2 h,.*Next deadline.*in 2 h/);
    await page.locator('.events').getByText('backup was added.').waitFor();
    await photograph(page, 'job');
    expect(await findBarriers(page, 'light')).toEqual([]);
    await page.getByRole('button', { name: 'More', exact: true }).press('Enter');
    await page.getByRole('link', { name: 'Events', exact: true }).click();
    await page.getByText(/^(?!unknown)\S+ added .*backup/).waitFor();

    await page.getByRole('link', { name: 'Overview' }).click();
    await page.locator('tr', { hasText: /measured.*\d %\d+ %$/ }).waitFor();
    await page.locator('tr', { hasText: /backup every 2 h.* agoin 2 h/ }).waitFor();
    await page.locator('tr', { hasText: 'busy' }).locator('.boxes .warn').first().waitFor();
    await page
      .locator('tr', { hasText: /blog.*100 %.* ms$/ })
      .getByRole('link')
      .click();
    await page.getByText(/^200 OK in \d+ ms/).waitFor();
    await page.getByText(/^checked .* ago, every 1 s$/).waitFor();
    await page.locator('.phases li', { hasText: /^Wait for the first byte.* ms$/ }).waitFor();

    // A real site takes long to fail, so the page is told that the website is a failed site.
    const nodes = '**/v1/lists/nodes?*';
    onTestFinished(() => page.unroute(nodes));
    await page.route(nodes, async (route) => {
      const response = await route.fetch();
      const json = await response.json();
      for (const row of json.Rows) Object.assign(row, { Kind: 'site', State: 'failed', Status: 'failed' });
      await route.fulfill({ response, json });
    });
    await page.reload();
    await page.locator('.lead', { hasText: /failed.*Site/ }).waitFor();
    await page.getByRole('button', { name: 'Maintenance …' }).click();
    await page.getByLabel('Reason').fill('closed');
    await page.getByLabel('Your name').fill('Ada');
    await page.keyboard.press('Enter');
    await page.getByText(/In maintenance until .+: closed/).waitFor();
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await agent.process.kill();
  });

  test('asks for a token, shares it between tabs, and offers only the actions that it allows', async () => {
    const secret = '11111111-2222-3333-4444-555555555555';
    const file = join(fleet.folder, 'acl.yaml');
    await writeFile(
      file,
      `acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}`,
    );
    const locked = await fleet.start('locked', ['--dev', '--config', file]);
    await fleet.until('the token works', () => locked.get(`/v1/acl/token/self?token=${secret}`));
    await page.goto(`${locked.url}/ui`);
    await waitForHeading('Log in');
    await page.getByLabel('Token').fill(secret);
    await page.keyboard.press('Enter');
    await waitForHeading('Everything is passing');

    const silence = page.getByRole('button', { name: 'Silence' });
    await page.goto(`${locked.url}/ui/nodes/locked`);
    await silence.first().waitFor();
    await page.getByRole('button', { name: 'Log out' }).click();
    await waitForHeading('Log in');

    // A token that may only look gets no actions. A second tab needs no login, and its logout applies to both
    // tabs.
    const acl = (...words: string[]) =>
      rollcall(['acl', 'token', ...words, '--http-addr', locked.url, '--token', secret, '--format', 'json']);
    const viewer = JSON.parse((await acl('create', '--viewer')).out);
    await page.getByLabel('Token').fill(viewer.SecretID);
    await page.keyboard.press('Enter');
    await page.getByText('you may only look').waitFor();
    await page.getByRole('heading', { level: 1, name: /locked/ }).waitFor();
    expect(await silence.count()).toBe(0);
    await writeFile(`${file}.jobs.yaml`, 'cron_jobs: [{name: backup, every: 2h}]');
    await rollcall(['apply', `${file}.jobs.yaml`, '--http-addr', locked.url, '--token', secret]);
    await page.goto(`${locked.url}/ui/nodes/backup`);
    await page.getByText('you may only look').waitFor();
    await page.getByText('Next deadline').waitFor();
    expect(await page.getByText('Show the secret URL').count()).toBe(0);
    await acl('update', '--id', viewer.AccessorID, '--on-call');
    await page.reload();
    await silence.first().waitFor();
    await page.getByRole('button', { name: 'Maintenance' }).waitFor();
    await page.getByText('Next deadline').waitFor();
    expect(await page.getByText('Show the secret URL').count()).toBe(0);
    const opened = page.waitForEvent('popup');
    await page.evaluate('void window.open("/ui", "_blank", "noopener")');
    const tab = await opened;
    await tab.getByText('Use another token').waitFor({ timeout });
    await tab.getByRole('button', { name: 'Log out' }).click();
    await waitForHeading('Log in');
    await tab.close();

    await acl('delete', '--id', viewer.AccessorID);
    await page.getByLabel('Token').fill(viewer.SecretID);
    await page.keyboard.press('Enter');
    await page.getByText('Your token is unknown or has expired.').waitFor();
    await locked.process.kill();
  });

  test('a flapping check that passes says so, without its old output and its colour codes', async () => {
    const agent = await fleet.start('flapping', ['--dev']);
    const set = (Status: string) =>
      agent.fetch('PUT', '/v1/catalog/register', {
        Node: 'db',
        Address: '192.0.2.1',
        Check: {
          CheckID: 'disk',
          Status,
          Output: '\u001b[31mfull\u001b[0m',
          Definition: { StartPeriodMs: 0 },
        },
      });
    await fleet.until(
      'the agent leads',
      async () => (await set('critical').catch(() => null))?.status === 200,
    );
    await page.goto(`${agent.url}/ui`);
    await page
      .locator('.problems')
      .getByText(/disk.*: full$/)
      .waitFor();
    // A failure counts once it is an alert.
    const alerts = async () =>
      (await agent.get<{ Events: unknown[] }>('/v1/events/search?kind=alert.*'))?.Events;
    for (const [count, status] of ['passing', 'critical', 'passing', 'critical', 'passing'].entries()) {
      await fleet.until('the change is an alert', async () => (await alerts())?.[count]);
      await set(status);
    }
    await page.locator('.problems > li.warn', { hasText: 'passes now' }).waitFor();
    expect(await page.locator('.problems').textContent()).not.toMatch(/full|for \d+ s/);
    await photograph(page, 'flapping');

    // The page of a server that has died does not show it as the leader.
    await page.goto(`${agent.url}/ui/cluster`);
    await page.getByText('flapping is the leader').waitFor();
    await agent.process.kill();
    await page.getByText('The state of the servers is unknown').waitFor();
    expect(await page.locator('main .status.good').count()).toBe(0);
    await photograph(page, 'cluster-unknown');
  });

  test("on a phone, a day's details stay on the screen, and Acknowledge is easy to tap", async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    await open('/ui', '1 problem');
    const button = page.getByRole('button', { name: 'Acknowledge …' });
    expect((await button.boundingBox())!.height).toBeGreaterThanOrEqual(44);
    await open('/status', 'Example status');
    await page.getByText(/^From .* (UTC|GMT\S*|[A-Z]{3,4})$/).waitFor();
    const days = await page.locator('.days li').all();
    for (const day of [days[0]!, days[44]!, days[46]!, days.at(-1)!]) {
      await day.hover();
      const { x, width } = (await day.locator('.tip').boundingBox())!;
      expect([x >= 0, x + width <= 390]).toEqual([true, true]);
    }
    await photograph(page, 'status-day');
  });

  test('says that nothing is recorded when the servers are gone, and then that its agent is gone', async () => {
    await open('/ui', '1 problem');
    await server.process.kill();
    await page.getByText('The only server is gone: nothing is recorded').waitFor();
    await photograph(page, 'no-servers');
    expect(await findBarriers(page, 'dark')).toEqual([]);
    await fleet.until(
      'the status page is stale',
      async () => (await web.get<{ Stale: boolean }>('/v1/status/page'))?.Stale,
    );
    await web.process.kill();
    await page.getByText('The agent web does not respond').waitFor();
    await photograph(page, 'no-agent');
    expect(await page.title()).toMatch(/^\(!\)/);
  });
});
