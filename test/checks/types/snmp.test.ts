/** Definitions, and devices that misbehave. `test/interop/snmpd.test.ts` has a real one. */
import { afterAll, expect, test } from 'vitest';
import { redactCheckOutput } from '../../../agent/local/redact-output.ts';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../../checks/host/network/dialer.ts';
import type { CheckType } from '../../../checks/types/check-type.ts';
import { snmpCheck } from '../../../checks/types/snmp.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { type CheckSpec, parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { closeServers, udpServer } from '../host/servers.ts';
import { context } from '../real-host.ts';

afterAll(closeServers);

const v2c = { snmp_community: 'opensesame' };
const v3 = { snmp_user: 'ann', snmp_auth_password: 'swordfish' };

test.each([
  [{}, 'snmp: needs snmp_community (v2c) or snmp_user (v3)'],
  [{ snmp_community: '' }, 'snmp: needs snmp_community'],
  [{ ...v3, snmp_priv_password: 12345678 }, 'snmp_priv_password: must be a string: put it in quotes'],
  [{ ...v2c, ...v3 }, 'snmp_community: is for v2c'],
  [{ ...v2c, snmp_auth_password: 'swordfish' }, 'snmp_auth_password: needs snmp_user'],
  [{ snmp_user: 'ann', snmp_priv_password: 'swordfish' }, 'snmp_priv_password: needs snmp_auth_password'],
  [{ ...v3, snmp_priv_password: '' }, 'snmp_priv_password: must have at least 8 characters'],
  [{ ...v3, snmp_priv_password: 'swordfish', snmp_priv_protocol: 'des' }, 'must be one of aes'],
  [{ ...v2c, snmp_oid: 'sysName.0' }, 'snmp_oid: "sysName.0" is not a numeric OID'],
  [{ ...v2c, snmp_oid: '1.3.6.4294967296' }, 'is not a numeric OID'],
  [{ ...v2c, snmp_row: { oid: '1.3.6.1', name: 'a' } }, 'snmp_row: needs snmp_oid'],
  [{ ...v2c, snmp_rate: true, snmp_expect: 0 }, 'snmp_rate: cannot be combined with snmp_expect'],
  [{ ...v2c, critical: '90%' }, 'critical: must be a number, or a percentage with snmp_percent_of'],
  [{ ...v2c, warning: 30, critical: 10 }, 'warning: must not be above critical (10)'],
  [{ ...v2c, warning: 10, critical: 30, snmp_lower_is_worse: true }, 'warning: must not be below'],
])('%j is refused', (keys, message) => {
  const parsed = parseCheckDefinition({ name: 'a', snmp: 'switch', interval: '1m', ...keys });
  const errors = parsed.ok ? [] : parsed.errors.map((error) => `${error.path.join('.')}: ${error.message}`);
  expect(errors).toEqual([expect.stringContaining(message)]);
});

async function runAgainst(answer: (request: Buffer) => Buffer) {
  const load = async () => snmpCheck(hostDialer(hostLookup()), hostClock()) as CheckType<CheckSpec>;
  const type = await redactCheckOutput({ classOf: () => 'network', load }, () => []).load('snmp');
  const { spec } = define({ snmp: `127.0.0.1:${await udpServer(answer)}`, interval: '1m', ...v2c });
  return type.run(spec, context());
}

test('a response in another protocol is critical', async () => {
  expect(await runAgainst(() => Buffer.from('hello'))).toMatchObject({
    status: 'critical',
    output: expect.stringContaining('the response is not valid SNMP'),
  });
});

test('the community is hidden in the output', async () => {
  const { output } = await runAgainst((request) =>
    Buffer.from(request.toString('latin1').replace('opensesame', 'othergroup'), 'latin1'),
  );
  expect(output).toContain("Community '(hidden)' in request does not match");
});
