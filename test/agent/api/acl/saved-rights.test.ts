import { expect, test } from 'vitest';
import { AccessControl } from '../../../../agent/api/acl/access-control.ts';
import { SavedRights, type SavedToken } from '../../../../agent/api/acl/saved-rights.ts';
import type { AclConfig } from '../../../../agent/config/agent-config.ts';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ResolvedToken, Rpc } from '../../../../proto/rpc/rpc.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const dayMs = 86_400_000;
const noServer = 'No known Consul servers';

function token(access: 'read' | 'write', expiresInMs: number | null = null): ResolvedToken {
  const rules = [{ resource: 'service', name: 'backup', isPrefix: false, access } as const];
  return { accessorId: 'id', rules, rightsKey: access, defaultPolicy: 'deny', expiresInMs };
}

/** A host whose file outlives its agents. `online` and `offline` each start a new agent. */
function host() {
  const clock = new VirtualClock();
  const file = { text: '[]', writes: 0 };
  const stored = {
    read: () => JSON.parse(file.text) as SavedToken[],
    write: (value: readonly SavedToken[]) => {
      file.text = JSON.stringify(value);
      file.writes++;
    },
    saved: async () => {},
  };
  const enrolled = { admin: hashSecret('admin'), agent: hashSecret('agent') };
  const start = (call: () => Promise<ResolvedToken>, downPolicy: AclConfig['downPolicy']) =>
    new AccessControl({
      clock,
      rpc: { call } as unknown as Rpc,
      config: { defaultPolicy: 'deny', downPolicy, tokenTtlMs: 30_000, keepsTokens: false },
      node: 'web-1',
      isServer: false,
      tokens: () => ({ initialManagement: '', agent: '', default: '', dns: '', agentRecovery: '' }),
      savedRights: new SavedRights({ clock, stored, node: 'web-1', enrolled }),
    });
  const online = async (secret: string, answer: ResolvedToken | null) =>
    start(async () => answer ?? Promise.reject(new ExpectedError('TOKEN_UNKNOWN')), 'extend-cache').accessOf(
      secret,
    );
  const offline = async (secret: string, downPolicy: AclConfig['downPolicy'] = 'extend-cache') =>
    start(() => Promise.reject(new ExpectedError('NO_SERVERS')), downPolicy).accessOf(secret);
  return { clock, file, online, offline };
}

test('a token that may write keeps its rights across a restart, and its secret is not saved', async () => {
  const { file, online, offline } = host();
  await online('s3cret', token('write'));
  const access = await offline('s3cret');
  expect(['backup', 'web'].map((name) => access.allows('service:write', name))).toEqual([true, false]);
  expect(file.text).not.toContain('s3cret');
  await expect(offline('stranger')).rejects.toThrow(noServer);
  await expect(offline(hashSecret('s3cret'))).rejects.toThrow(noServer);
  await expect(offline('s3cret', 'deny')).rejects.toThrow(noServer);
});

test("the host's own tokens work for its own node, even if they were never used", async () => {
  const { offline } = host();
  const admin = await offline('admin');
  const agent = await offline('agent');
  expect(['web-1', 'web-2'].map((name) => admin.allows('node:write', name))).toEqual([true, false]);
  expect([admin, agent].map((access) => access.allows('agent:write', 'web-1'))).toEqual([true, false]);
  await expect(offline('admin', 'deny')).rejects.toThrow(noServer);
});

test.each([
  ['is refused', null],
  ['may no longer write', token('read')],
  ['expires', token('write', dayMs)],
  ['has too many rules', { ...token('write'), rules: Array(500).fill(token('write').rules[0]) }],
])('a token that %s is dropped', async (_name, answer) => {
  const { online, offline } = host();
  for (const secret of ['x', 'admin']) {
    await online(secret, token('write'));
    await online(secret, answer).catch(() => {});
    await expect(offline(secret)).rejects.toThrow(noServer);
  }
});

test('64 tokens are kept, and they do not push out the refusal of an own token', async () => {
  const { online, offline } = host();
  await expect(online('admin', null)).rejects.toThrow('ACL not found');
  for (let i = 0; i <= 64; i++) await online(`t${i}`, token('write'));
  await expect(offline('t0')).rejects.toThrow(noServer);
  await expect(offline('t1')).resolves.toBeDefined();
  await expect(offline('admin')).rejects.toThrow(noServer);
});

test('rights end 30 days after the servers last confirmed them, and needless writes are avoided', async () => {
  const { clock, file, online, offline } = host();
  for (const secret of ['used', 'unused', 'used']) await online(secret, token('write'));
  await expect(online('stranger', null)).rejects.toThrow('ACL not found');
  expect(file.writes).toBe(2);
  await clock.settleFor(20 * dayMs);
  await online('used', token('write'));
  await clock.settleFor(11 * dayMs);
  await expect(offline('used')).resolves.toBeDefined();
  await expect(offline('unused')).rejects.toThrow(noServer);
});
