/** The rules that hold for every button and form of the web page, on a phone with a bad network. */
import type { Browser, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { rollcall } from '../agent/cli/harness.ts';
import { launchChromium } from './chromium.ts';
import { describeWithNamespace, managementToken, useIsolatedAgent } from './editors/isolated-agent.ts';
import { type Api, actions, login, type PageAction } from './page-actions.ts';
import { photograph } from './page-checks.ts';

const timeout = 60_000;

describeWithNamespace('the actions of the web page', ['chromium-headless-shell'], () => {
  const requested: string[] = [];
  const agent = useIsolatedAgent(({ headers, url }) => {
    requested.push(url);
    const isRefused = url.startsWith('/secret') && headers.authorization !== login;
    return { status: url === '/rejects' ? 400 : isRefused ? 401 : 200 };
  });
  const api: Api = async (method, path, body) => {
    if (path.startsWith('/counts/')) return requested.filter((url) => url === path).length;
    const headers = { 'X-Consul-Token': managementToken };
    const response = await fetch(agent.url + path, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return text && JSON.parse(text);
  };

  let browser: Browser;
  let page: Page;
  let [id, count] = ['', 0];
  const tabs: Record<string, Page> = {};
  const errors: string[] = [];
  /** `reads` holds back the answers to reads. `changes` has the path of each change by its key. */
  const network = { reads: Promise.resolve(), answersToLose: 0, changes: new Map<string, string>() };
  const requests = { begun: 0, ended: 0 };

  async function logIn(role: string): Promise<Page> {
    const create = ['acl', 'token', 'create', role, '--description', 'Ada', '--format', 'json'];
    const { out } = await rollcall([...create, '--http-addr', agent.url, '--token', managementToken]);
    const tab = await browser.newPage({
      viewport: { width: 390, height: 844 },
      hasTouch: true,
      timezoneId: 'Europe/Berlin',
    });
    tab.setDefaultTimeout(timeout);
    tab.on('pageerror', (error) => errors.push(error.message));
    await tab.addInitScript(`localStorage.setItem('rollcall-token', '${JSON.parse(out).SecretID}')`);
    await tab.route(/\/v1\/(?!events\?)/, async (route) => {
      requests.begun++;
      const request = route.request();
      const key = request.headers()['idempotency-key'];
      const response = await route.fetch().catch(() => undefined);
      if (key !== undefined) network.changes.set(key, `${request.method()} ${request.url()}`);
      if (request.method() === 'GET') await network.reads;
      const isLost = key !== undefined && network.answersToLose-- > 0;
      await (isLost || !response ? route.abort() : route.fulfill({ response })).catch(() => {});
      requests.ended++;
    });
    return tab;
  }

  function holdReads(): () => void {
    let release = () => {};
    network.reads = new Promise((resolve) => {
      release = resolve;
    });
    return release;
  }

  beforeAll(async () => {
    browser = await launchChromium(timeout);
    tabs.editor = await logIn('--editor');
    tabs.admin = await logIn('--policy-name=global-management');
  });
  beforeEach(() => {
    id = `t${++count}x`;
    page = tabs.admin!;
    Object.assign(network, { reads: Promise.resolve(), answersToLose: 0, changes: new Map() });
  });
  afterEach(() => expect(errors).toEqual([]));
  afterAll(() => browser?.close());

  const own = (text: string) => text.replaceAll('ID', id);
  const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const field = (label: string) => page.getByLabel(label, { exact: true });
  const answer = (name: string) =>
    page.getByRole('dialog').getByRole('button', { name: own(name), exact: true });
  const isIdle = () => page.getByText(/^(One moment|Saving) …$/).waitFor({ state: 'detached' });

  async function fill(label: string, value: string | true): Promise<void> {
    if (value === true) return field(label).check();
    const isChoice = (await field(label).and(page.locator('select')).count()) > 0;
    await (isChoice ? field(label).selectOption(value) : field(label).fill(own(value)));
  }

  /** Fills in the form, if there is one, and returns the button. */
  async function open({
    role,
    prepare,
    path,
    row,
    opener,
    fields = {},
    button,
    option,
  }: PageAction): Promise<Locator> {
    await prepare?.(api, id);
    page = tabs[role ?? 'admin']!;
    await page.goto(`${agent.url}/ui${own(path)}`);
    if (opener) await page.locator(`main :is(button, summary):text-is("${opener}")`).first().click();
    for (const [label, value] of Object.entries(fields)) await fill(label, value);
    const place = row ? page.locator('main :is(li, tr)', { hasText: own(row) }) : page.locator('main');
    const found = place.getByRole(option ? 'combobox' : 'button', { name: own(button), exact: true }).last();
    await found.waitFor();
    return found;
  }

  const press = ({ option }: PageAction, button: Locator) =>
    option ? button.focus().then(() => button.selectOption(option)) : button.press('Enter');

  /** A form grows when its lists of receivers and nodes arrive, and an answer can cause a further request. */
  async function isLoaded(): Promise<void> {
    const { begun } = requests;
    await expect.poll(() => requests.begun - requests.ended, { timeout }).toBe(0);
    await page.evaluate('new Promise((done) => requestAnimationFrame(() => setTimeout(done, 50)))');
    if (requests.begun > begun) await isLoaded();
  }

  /** Taps twice at one place, whatever is there by then. A button that moves during the first tap would miss both. */
  const doubleTap = (button: Locator) => isLoaded().then(() => button.dblclick({ delay: 40 }));

  describe.each(actions)('$name', (action) => {
    const { fields, required, question, effects, result, meanwhile } = action;

    test('checks its form, asks first, and happens once after a double click and a lost answer', async () => {
      const button = await open(action);
      if (required) {
        await fill(required, '');
        await button.press('Enter');
        await field(required).and(page.locator('[aria-invalid=true]:focus')).waitFor();
        await fill(required, fields![required]!);
        await page.locator('[aria-invalid=true]').waitFor({ state: 'detached' });
      }
      if (question) {
        await press(action, button);
        await page.getByRole('dialog').getByText(own(question[0])).first().waitFor();
        await page.keyboard.press('Escape');
        await isIdle();
        await press(action, button);
      }
      expect(network.changes.size).toBe(0);
      network.answersToLose = 1;
      await doubleTap(question ? answer(question[1]) : button);
      if (result) await see(result);
      if (effects) await expect.poll(() => effects(api, id), { timeout }).toBe(1);
      await isIdle();
      if (effects) expect(await effects(api, id)).toBe(1);
      const changes = [...network.changes.values()];
      expect(changes).toEqual([...new Set(changes)]);
      expect(await page.locator('dialog, main [role=alert], output .bad').allTextContents()).toEqual([]);
      await expect.poll(() => page.evaluate('document.activeElement.tagName'), { timeout }).not.toBe('BODY');
    });

    if (meanwhile)
      test("is not done over a colleague's change, and says so", async () => {
        const button = await open(action);
        const release = holdReads();
        await meanwhile(api, id);
        const before = await effects?.(api, id);
        await press(action, button);
        if (question) await answer(question[1]).press('Enter');
        release();
        await see(/in the meantime|Ben has acknowledged it before you/);
        expect(await effects?.(api, id)).toBe(before);
      });

    if (action.adds)
      test('adds no twin if all answers are lost, and its message goes with the next success', async () => {
        const button = await open(action);
        network.answersToLose = 3;
        await button.press('Enter');
        await see('it may have been done');
        await button.press('Enter');
        await page.getByText('it may have been done').waitFor({ state: 'detached' });
        await isIdle();
        expect(await effects!(api, id)).toBe(1);
        expect(await page.locator('main [role=alert], [aria-invalid=true]').count()).toBe(0);
      });
  });

  test('a tab that wakes from sleep says that its data is old, until it has read everything again', async () => {
    await api('PUT', '/v1/agent/service/register', { Name: id });
    await api('PUT', `/v1/silences/${id}-1`, { Service: id, For: '1h', By: 'Ben', Reason: 'short' });
    await api('PUT', `/v1/silences/${id}-2`, { Service: id, For: '9h', By: 'Ben', Reason: 'long' });
    page = await logIn('--on-call');
    await page.clock.install();
    await page.goto(`${agent.url}/ui/services/${id}`);
    await see(/Silenced until.*by Ben: long/);
    await photograph(page, 'silenced-service');
    const release = holdReads();
    for (const end of [1, 2]) await api('DELETE', `/v1/silences/${id}-${end}`);
    await page.clock.setSystemTime(Date.now() + 3_600_000);
    await see('Loading the current state');
    expect(await page.locator('main.stale').count()).toBe(1);
    release();
    await page.getByText('Loading the current state').waitFor({ state: 'detached' });
    expect(await page.getByText('Silenced until').count()).toBe(0);
    await page.close();
  });

  test('the rows of a silenced thing say so, and a long name does not widen the page', async () => {
    const Name = id.repeat(24);
    await api('PUT', '/v1/agent/service/register', { Name, Check: { TTL: '1h', Name } });
    await api('POST', '/v1/definitions', { Kind: 'cron_jobs', Definition: { name: Name, every: '1d' } });
    for (const key of ['Service', 'Node'])
      await api('PUT', '/v1/silences', { [key]: Name, For: '1h', By: 'Ben', Reason: Name });
    for (const list of ['services', 'checks', 'cron-jobs']) {
      await page.goto(`${agent.url}/ui/${list}?q=${Name}`);
      await page.locator('tr', { hasText: 'silenced until' }).first().waitFor();
      await photograph(page, `silenced-${list}`);
    }
  });

  test('the question before a removal names what depends on the thing', async () => {
    const add = (name: string, keys: object) =>
      api('POST', '/v1/definitions', {
        Kind: 'targets',
        Definition: { name, checks: [{ id: 'a', tcp: '10.99.0.1:8080', interval: '1h' }], ...keys },
      });
    await add(id, { title: 'Router' });
    await add(`${id}-shop`, { title: 'Bike shop', depends_on: [{ node: id }] });
    await page.goto(`${agent.url}/ui/nodes/${id}/edit`);
    await page.getByRole('button', { name: 'Remove …' }).click();
    await page.getByRole('dialog').getByText('Bike shop').waitFor();
    await photograph(page, 'question');
  });

  test('a new token is in the window, also below a long list of people', async () => {
    for (let at = 0; at < 8; at++)
      await api('PUT', '/v1/acl/token', { Description: `${id}-${at}`, Policies: [{ Name: 'on-call' }] });
    await page.goto(`${agent.url}/ui/people`);
    await see(`${id}-7`);
    await field('Name').fill(id);
    await page.keyboard.press('Enter');
    await see('It is shown only once');
    await isIdle();
    const { y, height } = (await page.locator('pre.output').boundingBox())!;
    expect(y + height).toBeLessThanOrEqual(page.viewportSize()!.height);
  });

  test.each(['“secret”', 'sec\u200bret', '"secret"'])('%j is no token', async (text) => {
    await page.goto(`${agent.url}/ui?login=true`);
    await field('Token').fill(text);
    await page.keyboard.press('Enter');
    await see('This is no token');
    expect(await page.evaluate('localStorage["rollcall-token"]')).not.toContain('ret');
  });
});
