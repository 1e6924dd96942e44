/** An editor works on the web page, over plain HTTP, where browsers have no clipboard API. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { rollcall } from '../agent/cli/harness.ts';
import { launchChromium } from './chromium.ts';
import {
  websiteAddress as address,
  describeWithNamespace,
  managementToken,
  useIsolatedAgent,
} from './editors/isolated-agent.ts';
import { findBarriers, photograph } from './page-checks.ts';

const timeout = 120_000;
const login = `Basic ${btoa('ada:w0rd#1')}`;

describeWithNamespace('editing on the web page', ['chromium-headless-shell'], () => {
  let browser: Browser;
  let page: Page;
  const errors: string[] = [];
  const statusByPath: Record<string, number> = { '/beat': 200, '/rejects': 400 };
  const agent = useIsolatedAgent(({ headers, url }) => ({
    status: statusByPath[url] ?? (headers.authorization === login ? 200 : 401),
  }));

  const asAdmin = (...words: string[]) =>
    rollcall([...words, '--http-addr', agent.url, '--token', managementToken]);
  const open = (path: string, tab = page) => tab.goto(`http://mon.test:${agent.port}/ui${path}`);
  const field = (label: string, tab = page) => tab.getByLabel(label, { exact: true });
  const see = (text: string | RegExp, tab = page) => tab.getByText(text).first().waitFor();
  const control = (name: string) =>
    page.locator('main').locator(`:is(a, button, summary):text-is("${name}")`);
  const press = (name: string) => control(name).click();
  const confirm = (name: string) =>
    page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
  const seeMistake = (label: string) => field(label).and(page.locator('[aria-invalid=true]:focus')).waitFor();

  async function logIn(role: string, name: string): Promise<Page> {
    const { out } = await asAdmin('acl', 'token', 'create', role, '--description', name, '--format', 'json');
    const tab = await browser.newPage();
    tab.setDefaultTimeout(timeout);
    tab.on('pageerror', (error) => errors.push(error.message));
    await tab.addInitScript(`localStorage.setItem('rollcall-token', '${JSON.parse(out).SecretID}')`);
    return tab;
  }

  async function readClipboard(): Promise<string> {
    await page.evaluate('document.body.appendChild(document.createElement("textarea")).focus()');
    await page.keyboard.press('Control+V');
    return page.locator('textarea').inputValue();
  }

  beforeAll(async () => {
    browser = await launchChromium(timeout);
    page = await logIn('--editor', 'Ada');
  });

  afterEach(() => expect(errors).toEqual([]));

  afterAll(() => browser?.close());

  test('a website is tested, added, changed by two people, and taken over by a file', async () => {
    await open('');
    await press('Add a website');
    await press('Save');
    await seeMistake('URL');
    await field('URL').fill(`http://${address}`);
    await field('Check every').fill('often');
    await page.keyboard.press('Enter');
    await seeMistake('Check every');
    await photograph(page, 'edit-mistake');
    await field('Check every').fill('1 minute');
    await press('Test');
    await see(`401 Unauthorized GET http://${address}`);
    await see('under “More settings”, in “Login”');
    await press('More settings');
    await field('User').fill('ada');
    await field('Password').fill('w0rd#1');
    await press('Test');
    await see('200 OK');
    await photograph(page, 'edit-test');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await field('Group').fill('Our customers');
    await field('server-1 host').first().check();
    await field('Check from these hosts').fill('server1');
    await press('Save');
    await seeMistake('Check from these hosts');
    await field('Check from these hosts').fill('berlin-*');
    await field('berlin-*').check();
    await press('Save');
    await see('No host matches');
    await confirm('Go back');
    await field('Check from these hosts').fill('');
    await field('berlin-*').click();
    await press('Save');
    await see('Saved by Ada');
    await see('Depends on: server-1');
    await page.locator('.check-rows', { hasText: /Checked by.*server-1/ }).waitFor();
    expect(await page.locator('.lead a').getAttribute('href')).toBe(`http://${address}`);
    await page.getByRole('link', { name: 'group Our customers' }).click();
    await page.getByRole('rowheader', { name: 'Our customers' }).waitFor();
    await page.goBack();

    await press('Edit');
    expect(await field('Password').inputValue()).toBe('(hidden)');
    await field('Text that the page must contain').fill('Welcome');
    await see('With this change, enter “User” and “Password” again');
    await page.reload();
    await field('URL').fill('elsewhere.example');
    await press('Save');
    await seeMistake('User');
    await field('URL').fill(`http://${address}`);
    await field('Notes').fill('Call the agency: https://agency.example/help');
    const other = await logIn('--editor', 'Ben');
    await other.goto(page.url());
    await field('Check every', other).fill('5m');
    await other.keyboard.press('Enter');
    await see('Saved by Ben', other);
    await other.close();
    await press('Save');
    await see(/Ben has changed this website.*“Check every” is now 5m/);
    await photograph(page, 'edit-conflict');
    await press('Save');
    await see('Saved by Ada');
    await page.getByRole('link', { name: 'https://agency.example/help' }).first().waitFor();
    const { out } = await asAdmin('export', '--with-secrets');
    for (const kept of ['interval: 5m', 'Call the agency', login]) expect(out).toContain(kept);

    await press('Edit');
    await press('Copy as YAML');
    await see('Copied.');
    await photograph(page, 'edit-yaml');
    const file = join(agent.folder, 'website.yaml');
    await writeFile(file, (await readClipboard()).replace('Basic (hidden)', login));
    expect(await asAdmin('apply', file)).toMatchObject({ code: 0 });
    await page.goto(page.url().replace(/\/edit$/, ''));
    await press('Show the definition');
    await see('interval: 5m');
    expect(await control('Edit').count()).toBe(0);
    expect(await page.content()).not.toContain(login);
  });

  test('the chart of the website is read with the mouse and the keyboard', async () => {
    const chart = page.getByRole('slider', { name: 'Response time, 2 hours' });
    const reading = page.locator('.reading');
    await page.locator('figcaption', { hasText: 'mean' }).waitFor();
    await chart.press('End');
    await reading
      .getByText(/\d m?s$/)
      .first()
      .waitFor();
    await chart.hover();
    await reading.getByText('No value').waitFor();
    await press('1 year');
    await page.getByRole('slider', { name: 'Response time, 1 year' }).waitFor();
    await see(/Uptime, 1 year\s*100 %/);
    await photograph(page, 'chart');
    expect(await findBarriers(page, 'light')).toEqual([]);
  });

  test('a cron job gets a line for its crontab, and is paused, resumed and removed', async () => {
    await open('/cron-jobs');
    await press('Add a cron job');
    await press('Save');
    await seeMistake('Title');
    await page.keyboard.type('Büro (backup)');
    await field('Schedule').fill('0 3 * * *');
    await press('Save');
    await seeMistake('Time zone');
    await field('Time zone').fill('UTC');
    await press('Copy as YAML');
    await see('name: buro-backup');
    await press('Save');
    const line = await page.getByText(/^0 3 \* \* \* .*mon\.test/).textContent();
    expect((await fetch(agent.url + /\/v1\/ping\/[\w-]+/.exec(line!)![0])).status).toBe(200);
    await press('Maintenance …');
    await field('Pause until I resume').check();
    await press('Pause');
    await see('Paused by Ada');
    await photograph(page, 'edit-job');
    expect(await findBarriers(page, 'light')).toEqual([]);
    expect(await control('End maintenance').count()).toBe(0);
    await press('Resume');
    await see('was resumed by Ada');
    await page.locator('.lead', { hasText: 'passing' }).waitFor();
    await press('Edit');
    await field('Title').fill('Backup');
    await press('Save');
    await page.getByRole('heading', { name: 'Backup', exact: true }).waitFor();
    await see(line!);
    await press('Edit');
    await press('Remove …');
    await confirm('Remove Backup');
    await see('There are none yet.');
    await open('/events');
    await see('Ada removed Backup.');
    await photograph(page, 'removed');

    // What is added again gets its old name, unless the user says that it is something else.
    for (const [name, isSame] of [['buro-backup-2', false] as const, ['buro-backup', true] as const]) {
      await open('/add/cron-job');
      await field('Title').fill('Büro (backup)');
      await field('Schedule').fill('1d');
      await see('It gets the name “buro-backup” of something that was removed');
      await field('This is the removed “buro-backup” again').setChecked(isSame);
      await see(`It gets the name “${name}”`);
      expect(await field('Name').getAttribute('placeholder')).toBe(name);
      await photograph(page, `former-name-${isSame}`);
      await press('Save');
      await page.waitForURL(`**/nodes/${name}`);
      await asAdmin('remove', 'cron-job', name);
    }

    for (const name of ['cron-job', 'cron-job-2']) {
      await open('/add/cron-job');
      await field('Title').fill('日本');
      await field('Schedule').fill('1d');
      if (name !== 'cron-job') await see(`It gets the name “${name}”`);
      await press('Save');
      await page.waitForURL(`**/nodes/${name}`);
    }
    await open('/cron-jobs?q=日');
    await control('日本').nth(1).waitFor();
  });

  test('a notice is posted, changed by two people, ended and deleted', async () => {
    await open('');
    await page.setViewportSize({ width: 1280, height: 900 });
    await page.getByRole('link', { name: 'Status page', exact: true }).click();
    await see('There is no status page');
    await photograph(page, 'notices-without-page');
    await press('Post a notice');
    await field('Text').fill('We are investigating.');
    await press('Post');
    await seeMistake('Title');
    await page.keyboard.type('The target group cannot order');
    await field('End').fill('2020-01-01T10:00');
    await press('Post');
    await seeMistake('End');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await field('End').fill('');
    await press('Post');
    await press('Update');
    await field('Text').fill('The cause is found. Ask help@example.com.');

    const other = await logIn('--editor', 'Ben');
    await other.goto(page.url());
    await field('Text', other).fill('The database is full.');
    await other.getByRole('button', { name: 'Save', exact: true }).click();
    await see('Saved by Ben', other);
    await other.close();
    await press('Save');
    await see('Ben has changed this notice');
    await see('The database is full.');
    await photograph(page, 'notice-conflict');
    await press('Save');
    await see('Saved by Ada');
    await see('The cause is found.');
    await page.locator('a[href="mailto:help@example.com"]').waitFor();
    await press('End now …');
    await confirm('End the notice');
    await see('Resolved');
    await press('Delete …');
    await photograph(page, 'notices');
    expect(await findBarriers(page, 'light')).toEqual([]);
    await press('Delete the notice');
    await page.getByText('Resolved').waitFor({ state: 'detached' });
    await open('/events');
    await see('Ada ended the notice “The target group cannot order”.');
  });

  test('an operator publishes a website, and gives the status page a logo', async () => {
    const editorsTab = page;
    page = await browser.newPage();
    page.on('pageerror', (error) => errors.push(error.message));
    await page.addInitScript(`localStorage.setItem('rollcall-token', '${managementToken}')`);
    await page.goto(`${agent.url}/ui/notifications`);
    expect(await field('Link in messages').inputValue()).toBe('');
    expect(await field('Time zone of messages').inputValue()).toBe('');
    await field('Time zone of messages').fill('Europe/Berlin');
    await press('Use these values');
    await see('Messages use them.');
    await open('');
    await press('Add a website');
    await field('URL').fill(`http://${address}/shop`);
    await field('Title').fill('Bike shop');
    await field('Show on the status page').check();
    await field('Public group').fill('Shopping');
    await press('Save');
    await see(/^Saved/);
    await press('Edit');
    await field('Title').fill('');
    await press('Save');
    await seeMistake('Title');

    await open('/notices');
    await see('status-port.yaml');
    await press('Edit the status page');
    await field('Title').fill('Bikes & Co');
    await field('Link home').fill('javascript:void 0');
    await field('Logo').setInputFiles({
      name: 'a.png',
      mimeType: 'image/png',
      buffer: Buffer.from('<svg/>'),
    });
    await see('That file was not taken');
    const buffer = await page.screenshot({ clip: { x: 0, y: 0, width: 120, height: 48 } });
    await field('Logo').setInputFiles({ name: 'a.png', mimeType: 'image/png', buffer });
    await press('Save');
    await seeMistake('Link home');
    await photograph(page, 'status-settings');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await field('Link home').fill('bikes.example');
    await page.keyboard.press('Enter');
    await see('Bike shop');
    await see('Days are in the time zone Europe/Berlin');
    await page.getByRole('link', { name: 'bikes.example' }).waitFor();
    await page.waitForFunction('document.querySelector(".masthead img").naturalWidth === 120');
    await photograph(page, 'status-preview');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await press('Edit the status page');
    await page.getByRole('button', { name: 'Take off Bike shop' }).click();
    await confirm('Take it off');
    await page.getByRole('heading', { name: 'Shopping' }).waitFor({ state: 'detached' });
    await page.close();
    page = editorsTab;
  });

  test('weekly maintenance is planned, announced, ended for today, and cancelled', async () => {
    const file = join(agent.folder, 'api.yaml');
    await writeFile(
      file,
      `targets: [{name: api, checks: [{id: port, tcp: '${address}', interval: 30s}]}]
status_page: {groups: [{name: Web, services: [{node: api, name: Orders}]}]}`,
    );
    expect(await asAdmin('apply', file)).toMatchObject({ code: 0 });
    await open('/nodes/api');
    await press('Maintenance …');
    await field('Every week').check();
    await field('Reason').fill('new database');
    await field('Announce it on the status page, for Orders').check();
    await press('Plan maintenance');
    await seeMistake('Start');
    const localNow =
      'new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString().slice(0, 16)';
    await field('Start').fill(await page.evaluate<string>(localNow));
    await field('Text for customers').fill('Orders wait for an hour.');
    await field('Length').fill('long');
    await press('Plan maintenance');
    await seeMistake('Length');
    await field('Length').fill('1 hour');
    await photograph(page, 'maintenance-form');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await press('Plan maintenance');
    await page.locator('.lead', { hasText: 'maintenance' }).waitFor();
    await see('Ada planned and announced 1 h of repeated maintenance of api: new database');
    await photograph(page, 'maintenance-running');
    await press('End it this time …');
    await confirm('End it this time');
    await see(/Maintenance is planned for 1 h every \w+day at \d\d:\d\d, by Ada/);
    await page.locator('.lead', { hasText: 'maintenance' }).waitFor({ state: 'detached' });
    await press('Cancel all times …');
    await confirm('Cancel all times');
    await see('Ada cancelled the planned maintenance of api');
  });

  test('one plan for several things is one line of the table, and is changed and ended there', async () => {
    const rows = page.locator('table.plans tbody tr');
    await open('/maintenance');
    await press('Plan maintenance');
    await press('Start maintenance');
    await seeMistake('What');
    await field('api').check();
    await field('server-1 host').check();
    await field('Later').check();
    await field('Start').fill('2099-01-01T03:00');
    await field('Reason').fill('new switch');
    await photograph(page, 'maintenance-plan');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await press('Plan maintenance');
    await rows.filter({ hasText: /planned.*api, server-1.*for 2 h.*new switch/ }).waitFor();

    await press('Change');
    await field('Now').check();
    await field('Length').fill('90 min');
    await press('Save');
    await rows.filter({ hasText: /running.*api, server-1.*for 1 h 30 min.*new switch/ }).waitFor();
    expect(await rows.count()).toBe(1);
    await photograph(page, 'maintenance-table');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);

    await press('Change');
    await field('server-1 host').uncheck();
    await press('Save');
    await rows.filter({ hasText: /running.*api\s*until.*for 1 h 30 min/ }).waitFor();
    await press('End maintenance …');
    await confirm('End maintenance');
    await see('Nothing is planned.');
  });

  test('Save asks about a name that is not found', async () => {
    await open('/add/website');
    // A label has at most 63 characters, so this needs no name server.
    await field('URL').fill(`${'a'.repeat(64)}.example`);
    await press('Save');
    await see(/Not saved yet.*The name a+\.example was not found/);
  });

  test('Save asks about a bare address whose port has no TLS', async () => {
    await open('/add/website');
    await field('URL').fill(address);
    await field('Title').fill('Intranet');
    await press('Save');
    await see(/Not saved yet.*The port has no TLS: use http:/);
    await photograph(page, 'no-tls-question');
  });

  test('the pages of one host say how to add another, and do not warn', async () => {
    await open('/hosts');
    await see('sudo rollcall join-token create');
    await photograph(page, 'one-host');
    await open('/cluster');
    await see('It is the only server');
  });

  test('a device on loopback is refused at its field', async () => {
    await open('/websites');
    await press('Add a device');
    await field('Address').fill('127.0.0.1:22');
    await press('Test');
    await seeMistake('Address');
    await field('Address').fill(address);
    await press('Test');
    await see(/passing from server-1/);
  });

  test('an operator tests, adds, changes and removes a receiver, which an editor cannot', async () => {
    await open('/notifications/add');
    await see('Only an operator can do this');
    const editor = page;
    const added = await editor.request.post(`${agent.url}/v1/definitions`, {
      headers: { 'X-Consul-Token': await editor.evaluate<string>('localStorage["rollcall-token"]') },
      data: { Kind: 'receivers', Definition: { name: 'mine', type: 'slack', url: 'https://example.com' } },
    });
    expect(added.status()).toBe(403);

    page = await logIn('--operator', 'Olga');
    const button = (name: string) => page.getByRole('button', { name, exact: true }).click();
    await open('');
    await press('Add a receiver');
    await field('Webhook URL').fill('hooks.slack.com');
    await press('Save');
    await seeMistake('Webhook URL');
    await photograph(page, 'receiver-mistake');
    await field('Type').selectOption('email');
    await photograph(page, 'receiver-email');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await field('Type').selectOption('webhook');
    await field('URL').fill(`http://${address}`);
    await press('Test');
    await see(/not accepted: HTTP 401/);
    await press('More settings');
    await field('Authorization header').fill(login);
    await press('Test');
    await see(/was accepted: HTTP 200/);
    await photograph(page, 'receiver-test');
    await press('Save');
    await see('Saved by Olga');
    await see('Gets everything');

    await page.getByRole('link', { name: 'Edit webhook' }).click();
    await field('URL').fill('https://elsewhere.example');
    await press('Test');
    await seeMistake('Authorization header');
    expect(await field('Authorization header').inputValue()).toBe('(hidden)');
    await field('URL').fill('(hidden)');
    await field('Timeout').fill('20 seconds');
    await press('Save');
    await button('Test webhook');
    await see(/was accepted: HTTP 200/);

    const file = join(agent.folder, 'notify.yaml');
    await writeFile(
      file,
      `notify: {receivers: [{name: ops, type: slack, url: "http://${address}"}], routes: [{receiver: ops, match: {kind: node}}, {receiver: nobody}]}`,
    );
    await page.getByRole('link', { name: 'Edit webhook' }).click();
    await field('Gets everything').selectOption('false');
    await press('Save');
    await see('the receiver webhook gets nothing');
    await see('a failure of the host server-1 reaches nobody');
    await photograph(page, 'receiver-question');
    await press('Save anyway');
    await see('Off: it is not notified of new problems');
    await open('');
    await see('Nobody is notified if a host fails: server-1');
    await photograph(page, 'hosts-reach-nobody');

    const operator = page;
    page = editor;
    await open('/nodes/cron-job');
    await see('Nobody is notified when it fails');
    await press('Edit');
    await field('webhook').check();
    await photograph(page, 'receiver-switches');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await press('Save');
    await see('Notified when it fails: webhook');
    await photograph(page, 'who-is-told');
    await open('/nodes/server-1');
    await see('Notified when it fails: only whoever watches its heartbeat');
    await page.goBack();
    await press('Edit');
    await field('webhook').uncheck();
    await press('Save');
    await see('a failure of "日本" (cron-job) reaches nobody');

    page = operator;
    await open('/notifications');
    expect(await asAdmin('apply', '--prune', file)).toMatchObject({ code: 0 });
    await see('Defined in a file');
    await see('Gets what its routes match');
    await see('Gets 1 cron job');
    await button('Remove webhook …');
    await see('a failure of "日本" (cron-job) reaches nobody');
    await photograph(page, 'receiver-list');
    expect(await findBarriers(page, 'dark', 'light')).toEqual([]);
    await button('Remove webhook');
    await page.getByText('Saved by Olga').waitFor({ state: 'detached' });
    expect((await asAdmin('export')).out).not.toContain('webhook');
    await editor.close();
  });

  test('what a file gives to the page loses nothing in the form, and gives an editor no new rights', async () => {
    const http = `http://${address}`;
    const header = { Authorization: [login], 'X-Key': 'k3y' };
    const assert = { status: ['200-299', '401'], body: [`$\${a}`, ' b'], json: { a: { min: 9, not: 9 } } };
    const times = { interval: '90s', timeout: '2.4s', retry_interval: '20s' };
    const get = { id: 'get', http, header, assert, ...times, notes: 'One\nTwo' };
    const post = { ...get, id: 'post', method: 'POST', body: '{\n}', disable_redirects: true, proxy: http };
    const dns = { id: 'dns', dns: 'a.test', dns_type: 'MX', ...times };
    const api = { name: 'k-api', title: 'API', labels: { city: 'Bonn, Kiel' }, checks: [post, dns] };
    const hook = {
      name: 'hook',
      type: 'webhook',
      url: http,
      headers: { authorization: login },
      body: { a: 1 },
      default: true,
    };
    const phone = { name: 'phone', type: 'apprise', url: `gotify://${address}/T0KEN`, default: true };
    const targets = [api, { name: 'k-dns', checks: [dns] }, { name: 'k-shop', checks: [get] }];
    const file = join(agent.folder, 'imported.json');
    await writeFile(file, JSON.stringify({ targets, notify: { receivers: [hook, phone] } }));

    page = await logIn('--editor', 'Di');
    await open('');
    const token = await page.evaluate<string>('localStorage["rollcall-token"]');
    const refused = await rollcall(['apply', '--for-page', file, '--http-addr', agent.url, '--token', token]);
    expect(refused.error).toContain('operator:write');
    const applied = await asAdmin('apply', '--for-page', file);
    expect(applied.out, applied.error).toContain('+ target k-api, for the web page');
    expect(applied.error).toContain('rollcall enroll --allow apprise');

    const edit = async (name: string, edits: Record<string, string>, outcome: string | RegExp) => {
      await open(`/nodes/${name}/edit`);
      await press('More settings');
      for (const [label, text] of Object.entries(edits)) await field(label).fill(text);
      await press('Save');
      await see(outcome);
    };
    await open('/nodes/k-api/edit');
    await see(/only an operator can change/);
    expect(await page.locator('form').count()).toBe(0);
    await photograph(page, 'imported-website');
    await edit('k-shop', { URL: 'elsewhere.example' }, /needs its secret again/i);
    await edit('k-shop', { Title: 'Shop' }, 'Saved by Di');
    await edit('k-dns', { 'DNS name': 'b.test' }, 'Saved by Di');
    await page.close();
    page = await logIn('--policy-name=global-management', 'Otto');
    await open('/nodes/k-api/edit');
    await see(/have no field here.* method, body/);
    await edit('k-api', { Labels: 'city=Bonn, Kiel, tier=1', Notes: 'One\nThree' }, 'Saved by Otto');
    await open('/notifications');
    await page.getByRole('link', { name: 'Edit hook' }).click();
    await press('More settings');
    await field('Timeout').fill('20s');
    await field('Gets everything').selectOption('false');
    await press('Save');
    await see('the receiver hook gets nothing');
    await press('Save anyway');
    await see('Saved by Otto');
    await photograph(page, 'imported-receivers');

    const edited = [
      { ...api, labels: { ...api.labels, tier: '1' }, checks: [{ ...post, notes: 'One\nThree' }, dns] },
      { name: 'k-dns', checks: [{ ...dns, dns: 'b.test' }] },
      { name: 'k-shop', title: 'Shop', checks: [get] },
    ];
    const receivers = [{ ...hook, timeout: '20s', default: false }, phone];
    await writeFile(file, JSON.stringify({ targets: edited, notify: { receivers } }));
    expect((await asAdmin('apply', '--for-page', file)).out).toBe('No differences (5 unchanged).\n');
    expect(applied.out + applied.error + (await asAdmin('export')).out + agent.log()).not.toContain('T0KEN');
  });

  test('an administrator closes the gaps that the overview lists, and adds and removes a person', async () => {
    page = await logIn('--policy-name=global-management', 'Root');
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    await open('');
    await see('Nobody is notified if the only server dies');
    await photograph(page, 'still-to-set-up');
    await button('Dismiss the link').click();
    await press('Add a heartbeat');
    await page.getByRole('button', { name: /^Enter http:..mon.test/ }).click();
    expect(await field('Link in messages').inputValue()).toContain('mon.test');
    await field('Heartbeat URL').fill('hc-ping.com');
    await button('Test').click();
    await see('a URL such as https://hc-ping.com');
    await field('Heartbeat URL').fill(`http://${address}/wrong`);
    await button('Test').click();
    await see('The test has failed: HTTP 401');
    await field('Heartbeat URL').fill('http://169.254.169.254/beat');
    await button('Test').click();
    await see(/The test has failed: .*applied_checks/);
    await field('Heartbeat URL').fill(`http://${address}/beat`);
    await press('Save');
    await see('The heartbeat is saved');
    await button('Test').click();
    await see('The request was accepted');
    await field('Heartbeat URL').scrollIntoViewIfNeeded();
    await photograph(page, 'heartbeat');
    expect((await asAdmin('export')).out).not.toContain('/beat');
    await open('/events');
    await see(/Root .*heartbeat/);

    await asAdmin('acl', 'token', 'create', '--subscriber', 'pager', '--description', 'A program');
    await open('/people');
    await see('You cannot remove your own login');
    expect(await page.getByText(/A program|Management Token/).count()).toBe(0);
    await field('Name').fill('Flo');
    await field('Role').selectOption('operator');
    await button('Add').click();
    const headers = { 'X-Consul-Token': (await page.locator('pre.output').textContent())! };
    const askRights = () => fetch(`${agent.url}/v1/status/rights`, { headers });
    expect(await (await askRights()).json()).toMatchObject({
      Name: 'Flo',
      OperatorWrite: true,
      ACLWrite: false,
    });
    await button('Remove Flo …').click();
    await see('Receivers that Flo has added still get messages');
    await photograph(page, 'people');
    expect(await findBarriers(page, 'light')).toEqual([]);
    await button('Remove Flo').click();
    await expect.poll(async () => (await askRights()).status).toBe(403);
    await page.locator('pre.output').waitFor({ state: 'detached' });
  });

  test('a colleague on call is not offered to edit', async () => {
    const tab = await logIn('--on-call', 'Cy');
    await open('/add/website', tab);
    await see('Only an editor can do this', tab);
    await tab.getByRole('link', { name: 'Cron jobs' }).click();
    await tab.getByRole('heading', { name: 'Cron jobs' }).waitFor();
    expect(await tab.getByText('Add a cron job').count()).toBe(0);
  });

  test("a row that its parent's maintenance holds back is not red, unless another check fails", async () => {
    const down = { tcp: '10.99.0.1:1', interval: '1s', start_period: '0s' };
    const held = { ...down, id: 'held', depends_on: [{ node: 'server-1' }] };
    const targets = [
      { name: 'wiki', checks: [held] },
      { name: 'crm', checks: [held, { ...down, id: 'own' }] },
    ];
    const file = join(agent.folder, 'held.json');
    await writeFile(file, JSON.stringify({ targets }));
    await asAdmin('maint', '--enable');
    await asAdmin('apply', file);
    await open('/websites');
    const row = (name: string, status: string) =>
      page.locator('.row-name', { hasText: name }).locator('.status', { hasText: status }).waitFor();
    await row('wiki', 'maintenance');
    await row('crm', 'critical');
  });

  test('a receiver that rejects a message is red, and the problem says so', async () => {
    const file = join(agent.folder, 'rejects.json');
    const receivers = [{ name: 'chat', type: 'webhook', url: `http://${address}/rejects`, default: true }];
    const targets = [
      { name: 'shop', checks: [{ id: 'port', tcp: '10.99.0.1:1', interval: '1s', start_period: '0s' }] },
    ];
    await writeFile(file, JSON.stringify({ notify: { receivers }, targets }));
    expect(await asAdmin('apply', file)).toMatchObject({ code: 0 });
    await open('');
    await see('rejected by chat');
    await open('/notifications');
    await page.locator('.receivers .bad', { hasText: /chat.*HTTP 400/ }).waitFor();
    await photograph(page, 'receiver-rejects');
    await page.locator('.receivers li', { hasText: /chat.*[1-9] failed/ }).waitFor();
    receivers[0]!.url = `http://${address}/beat`;
    await writeFile(file, JSON.stringify({ notify: { receivers }, targets }));
    await asAdmin('apply', file);
    await page.locator('.receivers li', { hasText: /chat.* 0 failed/ }).waitFor();
  });
});
