/** A whole agent whose watches run programs and send requests. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { serve } from '../../../http/serve.ts';
import { AgentHarness } from '../../agent-harness.ts';

/** A handler that writes its index and input to a new file, and a function that reads these files. */
function recorder(name: string) {
  const folder = mkdtempSync(join(tmpdir(), 'watch-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  // The file gets its final name when it is complete.
  const command = `cd ${folder} && f=$(date +%s%N) && { echo "$CONSUL_INDEX"; cat; } >$f.new && mv $f.new $f.${name}`;
  return {
    args: JSON.stringify(['/bin/sh', '-c', command]),
    runs: () =>
      readdirSync(folder)
        .filter((file) => file.endsWith(`.${name}`))
        .sort()
        .map((file) => {
          const [index, ...lines] = readFileSync(join(folder, file), 'utf8').split('\n');
          const text = lines.join('\n');
          return { index, text, input: JSON.parse(text) };
        }),
  };
}

async function eventually(check: () => void): Promise<void> {
  await vi.waitFor(check, { timeout: 20_000, interval: 20 });
}

test('the handler of a watch runs after each change, with the response of the API', async () => {
  const services = recorder('services');
  const events = recorder('events');
  const critical = recorder('critical');
  const agent = new AgentHarness();
  const text = `watches:
  - {type: services, args: ${services.args}}
  - {type: event, name: deploy, args: ${events.args}}
  - {type: checks, state: critical, args: ${critical.args}}
`;
  agent.write(text);
  await agent.start();
  await agent.request('PUT', '/v1/agent/service/register', {
    Name: 'web',
    Tags: ['a'],
    Check: { TTL: '9m' },
  });
  await eventually(() => {
    expect(services.runs().at(-1)).toMatchObject({ input: { web: ['a'] } });
    expect(critical.runs().at(-1)).toMatchObject({ input: [{ ServiceName: 'web', Status: 'critical' }] });
  });
  const { index } = services.runs().at(-1)!;
  expect(Number(index)).toBeGreaterThan(0);

  await agent.request('PUT', '/v1/event/fire/deploy');
  await eventually(() => expect(events.runs()).toHaveLength(2));
  await agent.request('PUT', '/v1/event/fire/other');
  await agent.request('PUT', '/v1/event/fire/deploy');
  // Only new events: the first run is at the start of the agent.
  await eventually(() => {
    expect(events.runs().map(({ input }) => input.length)).toEqual([0, 1, 1]);
  });

  agent.write('server: true\n');
  await agent.agent.reload();
  const before = services.runs().length;
  await agent.request('PUT', '/v1/agent/service/deregister/web');
  await agent.stop();
  expect(services.runs()).toHaveLength(before);
});

test('an HTTP handler gets the response and its index', async () => {
  const { port, requests } = await serve();
  const agent = new AgentHarness();
  agent.write(`watches:
  - type: nodes
    handler_type: http
    http_handler_config: {path: "http://127.0.0.1:${port}/hook", header: {x-key: [secret]}}
`);
  await agent.start();
  await eventually(() => {
    const { method, url, headers, body } = requests.at(-1)!;
    expect([method, url, headers['x-key'], JSON.parse(body)]).toMatchObject([
      'POST',
      '/hook',
      'secret',
      [{ Node: 'web-1' }],
    ]);
    expect(Number(headers['x-consul-index'])).toBeGreaterThan(0);
  });
});

test('watches of keys get null without a key, and exact flags', async () => {
  const [key, prefix] = [recorder('key'), recorder('prefix')];
  const agent = new AgentHarness();
  agent.write(`watches:
  - {type: key, key: app/a, args: ${key.args}}
  - {type: keyprefix, prefix: app/, args: ${prefix.args}}
`);
  await agent.start();
  const expectInputs = (inputs: unknown[]) =>
    eventually(() => expect([key, prefix].map((each) => each.runs().at(-1)?.input)).toMatchObject(inputs));
  await expectInputs([null, null]);
  await agent.request('PUT', '/v1/kv/app/a?flags=18446744073709551615', 1);
  const pair = { Key: 'app/a', Value: 'MQ==', Session: '' };
  await expectInputs([pair, [pair]]);
  expect(key.runs().at(-1)!.text).toContain('"Flags":18446744073709551615,');
  await agent.request('DELETE', '/v1/kv/app/a');
  await expectInputs([null, null]);
});

test('a watch whose token may read nothing says so in the log', async () => {
  const [root, nodesOnly] = [randomUUID(), randomUUID()];
  const acl = `acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`;
  const agent = new AgentHarness();
  agent.write(acl);
  await agent.start();
  const token = { SecretID: nodesOnly, NodeIdentities: [{ NodeName: 'web-1', Datacenter: 'dc1' }] };
  const create = () => agent.request('PUT', '/v1/acl/token', token, { 'X-Consul-Token': root });
  await vi.waitUntil(async () => (await create()).status === 200, { timeout: 60_000 });
  const handlers = recorder('any');
  agent.write(`${acl}
watches:
  - {type: service, service: shop, args: ${handlers.args}}
  - {type: service, service: shop, token: ${nodesOnly}, args: ${handlers.args}}
  - {type: event, token: ${nodesOnly}, args: ${handlers.args}}
  - {type: checks, token: ${root}, args: ${handlers.args}}
`);
  await agent.agent.reload();
  await eventually(() => expect(handlers.runs().length).toBeGreaterThanOrEqual(4));
  const warnings = () => agent.lines.filter((line) => line.includes('may read nothing')).sort();
  await eventually(() =>
    expect(warnings()).toEqual([
      expect.stringMatching(/^watch \/v1\/event\/list.* with event:read$/),
      expect.stringMatching(
        /^watch \/v1\/health\/service\/shop.* with service:read for "shop" and node:read$/,
      ),
    ]),
  );
});
