import { expect, test } from 'vitest';
import { AliasAccess } from '../../../agent/local/alias-access.ts';
import { warning } from '../../../checks/types/check-type.ts';
import { Access, fullAccess } from '../../../proto/acl/access.ts';
import { Authorizer } from '../../../proto/acl/authorizer.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

function start(answer: Access | ExpectedError) {
  const clock = new VirtualClock();
  const servers = { answer };
  const shown: string[] = [];
  const aliases = new AliasAccess({
    node: 'web-1',
    clock,
    accessOf: () => (servers.answer instanceof Access ? servers.answer : Promise.reject(servers.answer)),
    report: (_id, { status, output }) => shown.push(`${status}: ${output}`),
  });
  const update = (output: string) => {
    aliases.update('alias', { token: 't', serviceName: 'shop', result: warning(output) });
    return clock.settleFor(1);
  };
  return { clock, servers, shown, aliases, update };
}

test('an alias keeps its status while its rights are unknown, and then gets the newest result', async () => {
  const { clock, servers, shown, update } = start(new ExpectedError('NO_SERVERS'));
  await update('old');
  await update('new');
  expect(shown).toEqual([]);
  servers.answer = fullAccess;
  await clock.settleFor(60_000);
  expect(shown).toEqual(['warning: new']);
});

test('an alias with a deleted token is critical, and is not asked for again after its removal', async () => {
  const { clock, shown, aliases, update } = start(new ExpectedError('TOKEN_UNKNOWN'));
  await update('slow');
  aliases.cancel('alias');
  await clock.settleFor(60_000);
  expect(shown).toEqual(['critical: Cannot read the aliased checks: ACL not found']);
});

test('with the right to the service but not to the node, an alias has the status without the output', async () => {
  const rule = { resource: 'service', name: 'shop', isPrefix: false, access: 'write' } as const;
  const { shown, update } = start(new Access(new Authorizer([rule], 'deny'), 'a', 'a'));
  await update('slow');
  expect(shown).toEqual(["warning: Aliased check failing; its output needs a token with 'node:read'"]);
});
