/** The agent's own limits for the checks of editors, on a host that allows everything else. */
import { expect, test } from 'vitest';
import { guardedCheckTypes } from '../../../../agent/local/applied/address-rules.ts';
import { runForEditor } from '../../../../agent/local/applied/editor-checks.ts';
import { testChecks } from '../../../../agent/local/applied/test-runs.ts';
import { redactCheckOutput } from '../../../../agent/local/redact-output.ts';
import { realCheckHost } from '../../../../checks/host/real-check-host.ts';
import type { CheckResult, RunContext } from '../../../../checks/types/check-type.ts';
import type { CheckHost } from '../../../../checks/types/index.ts';
import { appliedRights } from '../../../../proto/schema/applied-rights.ts';
import { parseAppliedDefinition } from '../../../../proto/schema/definitions/applied.ts';

const host = realCheckHost('editor-checks') as CheckHost;
const policy = { enabled: true, allow: appliedRights };
const ports = {
  clock: host.clock,
  policy,
  checkTypes: guardedCheckTypes(host, policy, new Set()),
  outputLimits: () => ({ bytesMax: 4_096, discard: false }),
};

function checkOf(keys: object) {
  const parsed = parseAppliedDefinition('fleet_checks', { id: 'c', interval: '1m', ...keys });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition;
}

test.each([
  { args: ['/bin/true'] },
  { http: 'https://shop.example/', tls_ca_file: '/etc/hosts' },
  { http: 'https://shop.example/', body: `\${env:HOME}` },
  { http: 'http://localhost:1/' },
  { http: 'http://0.0.0.0:1/' },
  { http: 'http://[::ffff:127.0.0.1]:1/' },
  { http: 'http://shop.example/', dns_server: '127.0.0.1' },
  { tcp: '169.254.0.1:1' },
  { tcp: '[::]:1' },
  { udp: 'localhost:1' },
  { tls: 'localhost:1' },
  { grpc: 'localhost:1' },
  { h2ping: 'localhost:1' },
  { icmp: 'localhost' },
  { dns: 'shop.example', dns_server: 'localhost' },
  { snmp: 'localhost', snmp_community: 'public' },
])('an agent refuses %j from an editor', async (keys) => {
  expect((await testChecks(ports, [{ ...checkOf(keys), isRestricted: true }]))[0]).toMatchObject({
    status: 'refused',
    output: expect.stringContaining('the checks of an editor may not'),
  });
});

test('a host with a proxy reports a website as down only after it has reached the website directly', async () => {
  const { spec } = checkOf({ http: 'https://shop.example/' }).definition;
  const run = (result: CheckResult) =>
    runForEditor({ hasProxyFor: () => true }, { run: async () => result }, spec, {} as RunContext);
  const failure = { status: 'critical', output: 'timeout', details: { error: 'ETIMEDOUT' } } as const;
  expect(await run(failure)).toEqual({
    ...failure,
    output: expect.stringContaining('proxy'),
    cannotCheck: true,
  });
  await run({ status: 'passing', output: '' });
  expect(await run(failure)).toEqual(failure);
});

test('the output keeps the URL although a header repeats it', async () => {
  const check = checkOf({ http: 'http://127.0.0.1:1/up', header: { Origin: 'http://127.0.0.1:1' } });
  const checkTypes = redactCheckOutput(ports.checkTypes, () => []);
  expect((await testChecks({ ...ports, checkTypes }, [check]))[0]!.output).toContain('http://127.0.0.1:1/up');
});
