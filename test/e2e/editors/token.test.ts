/** A token from `acl token create --editor` against one real agent. */
import { beforeAll, expect, test, vi } from 'vitest';
import { rollcall } from '../../agent/cli/harness.ts';
import {
  describeWithNamespace,
  managementToken as root,
  useIsolatedAgent,
  websiteAddress,
} from './isolated-agent.ts';

const eve = '21111111-2222-3333-4444-555555555555';
const http = `http://${websiteAddress}/`;
const target = (name: string, check: object) => ({
  name,
  checks: [{ id: 'c', interval: '1s', http, ...check }],
});
const shop = (code: string, more = {}) =>
  target('shop', { header: { 'X-Key': code }, proxy: 'none', ...more });

describeWithNamespace('the token of an editor', [], () => {
  const agent = useIsolatedAgent(({ url, headers }) => ({
    ...(url === '/moved' && { status: 302, headers: { Location: 'http://localhost:1/' } }),
    body: `got ${headers['x-key'] === 'SEKRET-CODE'} ${headers['x-key']}`,
  }));

  async function ask(token: string, method: string, path: string, body?: object) {
    const answer = await fetch(`${agent.url}/v1/${path}`, {
      method,
      headers: { 'X-Consul-Token': token },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await answer.text();
    return { status: answer.status, text, json: <T>(): T => JSON.parse(text) };
  }

  beforeAll(async () => {
    const isReady = async () => (await ask(root, 'PUT', 'apply/test', shop(''))).status === 200;
    await vi.waitUntil(isReady, { timeout: 30_000 });
    await rollcall(
      `acl token create --editor --description Eve --secret ${eve} --http-addr ${agent.url} --token ${root}`.split(
        ' ',
      ),
    );
    const applied = await ask(root, 'PUT', 'apply', {
      fleet_checks: [{ id: 'own', interval: '1h', http, method: 'POST', body: 'SEKRET' }],
      targets: [shop('SEKRET-CODE'), { name: 'db', checks: [{ id: 'c', interval: '1h', args: ['SEKRET'] }] }],
      cron_jobs: [{ name: 'backup', every: '1h' }],
      status_page: { title: 'Status' },
    });
    expect(applied.status, applied.text).toBe(200);
  });

  test('an editor stores only targets and cron jobs, and not under the name of a host', async () => {
    for (const body of [{ fleet_checks: [{}] }, { notify: {} }, { status_page: { title: 'Mine' } }])
      expect((await ask(eve, 'PUT', 'apply', body)).status).toBe(403);
    for (const query of ['kind=fleet_checks&name=own', 'kind=targets&name=db'])
      expect((await ask(eve, 'DELETE', `apply?${query}`)).status).toBe(403);
    expect((await ask(eve, 'PUT', 'apply?prune', { targets: [] })).json()).toMatchObject({ Changes: [] });
    expect((await ask(eve, 'PUT', 'apply', { targets: [target('SERVER-1', {})] })).text).toContain(
      'is taken',
    );
    expect((await ask(eve, 'GET', 'status/rights')).json()).toMatchObject({
      EditorWrite: true,
      OnCallWrite: true,
      OperatorWrite: false,
    });
  });

  test('no answer to an editor has a stored secret', async () => {
    for (const { text } of [
      await ask(eve, 'GET', 'apply'),
      await ask(eve, 'GET', 'definitions/shop'),
      await ask(eve, 'GET', 'definitions/db'),
      await ask(eve, 'PUT', 'apply', { targets: [shop('(hidden)', { interval: '1m' })] }),
      await ask(eve, 'DELETE', 'apply?dry-run&kind=targets&name=shop'),
    ]) {
      expect(text).toContain('(hidden)');
      expect(text).not.toContain('SEKRET');
    }
  });

  test('an editor sees only the URLs of the cron jobs that the same token has created', async () => {
    await ask(eve, 'PUT', 'apply', { cron_jobs: ['backup', 'mine'].map((name) => ({ name, every: '2h' })) });
    expect(Object.keys((await ask(eve, 'GET', 'cron-jobs/paths')).json<object>())).toEqual(['mine']);
    expect((await ask(eve, 'GET', 'definitions/backup')).json()).toMatchObject({ PingPath: '' });
  });

  test('a test sends the kept secret, hides it in the result, and runs no stored script', async () => {
    // Only a wrong answer keeps its body.
    const failing = shop('(hidden)', { assert: { status: 201 } });
    expect((await ask(eve, 'PUT', 'apply/test', failing)).json()).toMatchObject({
      Node: 'server-1',
      Checks: [{ Status: 'critical', Output: expect.stringContaining('got true (hidden)') }],
    });
    const { Definition } = (await ask(eve, 'GET', 'definitions/db')).json<{ Definition: object }>();
    expect((await ask(eve, 'PUT', 'apply/test', Definition)).json()).toMatchObject({
      Errors: [{ Path: ['checks', 0, 'args'] }],
      Checks: [],
    });
  });

  test('a test of an editor sends no DELETE, and the server logs who has tested which address', async () => {
    const test = (check: object) => ask(eve, 'PUT', 'apply/test', target('other', check));
    expect((await test({ http, method: 'DELETE' })).json()).toMatchObject({
      Errors: [{ Path: ['checks', 0, 'method'] }],
      Checks: [],
    });
    await test({ http: `${http}logged?token=SEKRET` });
    const { AccessorID } = (await ask(eve, 'GET', 'acl/token/self')).json<{ AccessorID: string }>();
    await expect
      .poll(agent.log)
      .toMatch(new RegExp(`token ${AccessorID} asks server-1 to test http .*/logged\\?token=\\(hidden\\)`));
  });

  test('the server logs who has set and ended a silence, and who has tested an unsaved receiver', async () => {
    const { AccessorID } = (await ask(root, 'GET', 'acl/token/self')).json<{ AccessorID: string }>();
    const silence = { Node: 'shop', For: '1h', Reason: 'repair', By: 'Ada' };
    const { ID } = (await ask(root, 'PUT', 'silences', silence)).json<{ ID: string }>();
    await ask(root, 'DELETE', `silences/${ID}?by=Bob`);
    await ask(root, 'PUT', 'notify/test-unsaved?by=Cy', {
      name: 'hook',
      type: 'webhook',
      url: `${http}SEKRET`,
    });
    await expect
      .poll(agent.log)
      .toContain(`${AccessorID} tests an unsaved receiver: webhook ${new URL(http).host}`);
    expect(agent.log()).toMatch(new RegExp(`Ada.* ${AccessorID} has set the silence ${ID} for .*shop`));
    expect(agent.log()).toMatch(new RegExp(`Bob.* ${AccessorID} has ended the silence ${ID}`));
  });

  test.each(['agent/maintenance', 'health/maintenance/server-1', 'health/maintenance/shop'])(
    'the events of %s name the author, whatever the reason says',
    async (path) => {
      type Events = Array<{ Kind: string; Evidence: object | null }>;
      const events = async () => (await ask(root, 'GET', 'events?after=0&kind=maintenance.*')).json<Events>();
      const { length } = await events();
      const { AccessorID } = (await ask(eve, 'GET', 'acl/token/self')).json<{ AccessorID: string }>();
      for (const enable of [true, false]) await ask(eve, 'PUT', `${path}?enable=${enable}&reason=Bob`);
      const Evidence = { By: 'Eve', AccessorID };
      await expect
        .poll(async () => (await events()).slice(length))
        .toMatchObject(['started', 'ended'].map((end) => ({ Kind: `maintenance.${end}`, Evidence })));
    },
  );

  test('a redirect to loopback is refused in a test and in a saved website', async () => {
    const Definition = target('moved', { http: `${http}moved` });
    const refusal = 'may not connect to a loopback';
    expect((await ask(eve, 'PUT', 'apply/test', Definition)).text).toContain(refusal);
    await ask(eve, 'POST', 'definitions', { Kind: 'targets', Definition });
    await expect.poll(async () => (await ask(eve, 'GET', 'targets/moved')).text).toContain(refusal);
  });
});
