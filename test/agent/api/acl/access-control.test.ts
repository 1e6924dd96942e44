import { expect, test } from 'vitest';
import { AccessControl } from '../../../../agent/api/acl/access-control.ts';
import type { AclConfig, AclTokens } from '../../../../agent/config/agent-config.ts';
import { type ErrorCode, ExpectedError } from '../../../../proto/errors.ts';
import type { ResolvedToken, Rpc } from '../../../../proto/rpc/rpc.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

const noTokens: AclTokens = { initialManagement: '', agent: '', default: '', dns: '', agentRecovery: '' };

function start(config: Partial<AclConfig> = {}, tokens: Partial<AclTokens> = {}, isServer = false) {
  const clock = new VirtualClock();
  const state = {
    asked: [] as string[],
    failure: null as ErrorCode | null,
    expiresWallMs: null as number | null,
  };
  const rpc = {
    call: async (_method: string, { secret }: { secret: string }): Promise<ResolvedToken> => {
      state.asked.push(secret);
      if (state.failure !== null) throw new ExpectedError(state.failure);
      return {
        accessorId: `of ${secret}`,
        rules: [{ resource: 'node', name: 'a', isPrefix: false, access: 'read' }],
        rightsKey: 'a',
        defaultPolicy: 'deny',
        expiresInMs: state.expiresWallMs === null ? null : state.expiresWallMs - clock.wallMs(),
      };
    },
  } as unknown as Rpc;
  const accessControl = new AccessControl({
    clock,
    rpc,
    config: {
      defaultPolicy: 'allow',
      downPolicy: 'extend-cache',
      tokenTtlMs: 30_000,
      keepsTokens: false,
      ...config,
    },
    node: 'web-1',
    isServer,
    tokens: () => ({ ...noTokens, ...tokens }),
  });
  const canRead = async (secret: string, node = 'a') =>
    (await accessControl.accessOf(secret)).allows('node:read', node);
  return { clock, state, accessControl, canRead };
}

test('the rights of a token are asked once in token_ttl, and on a server each time', async () => {
  const agent = start();
  expect([await agent.canRead('x'), await agent.canRead('x', 'b')]).toEqual([true, false]);
  expect(agent.state.asked).toEqual(['x']);
  await agent.clock.settleFor(30_001);
  await agent.canRead('x');
  expect(agent.state.asked).toEqual(['x', 'x']);
  const server = start({}, {}, true);
  await server.canRead('x');
  await server.canRead('x');
  expect(server.state.asked).toEqual(['x', 'x']);
});

test('without a server, the last known rights count, until the token expires', async () => {
  const { clock, state, canRead } = start();
  state.expiresWallMs = clock.wallMs() + 60_000;
  await canRead('x');
  state.failure = 'NO_SERVERS';
  await clock.settleFor(40_000);
  expect(await canRead('x')).toBe(true);
  await expect(canRead('y')).rejects.toThrow('No known Consul servers');
  await clock.settleFor(40_000);
  await expect(canRead('x')).rejects.toThrow('No known Consul servers');
});

test('down_policy can allow or deny everything without a server', async () => {
  const open = start({ downPolicy: 'allow' });
  open.state.failure = 'NO_SERVERS';
  expect(await open.canRead('x', 'anything')).toBe(true);
  const closed = start({ downPolicy: 'deny' });
  await closed.canRead('x');
  closed.state.failure = 'NO_SERVERS';
  await closed.clock.settleFor(40_000);
  await expect(closed.canRead('x')).rejects.toThrow('No known Consul servers');
});

test('a token that the servers do not know is refused whatever down_policy says', async () => {
  const { state, canRead } = start({ downPolicy: 'allow' });
  state.failure = 'TOKEN_UNKNOWN';
  await expect(canRead('x')).rejects.toThrow('ACL not found');
});

test('a request without a token has the rights of the default token', async () => {
  const { state, canRead } = start({}, { default: 'd' });
  await canRead('');
  expect(state.asked).toEqual(['d']);
});

test('the recovery token manages this agent without asking a server', async () => {
  const { state, accessControl } = start({}, { agentRecovery: 'r' });
  const access = await accessControl.accessOf('r');
  expect(access.allows('agent:write', 'web-1')).toBe(true);
  expect(access.allows('agent:write', 'web-2')).toBe(false);
  expect(access.allows('service:write', 'web')).toBe(false);
  expect(state.asked).toEqual([]);
});

test('a token that is forgotten after its logout is refused before token_ttl has passed', async () => {
  const { state, accessControl, canRead } = start();
  await canRead('x');
  state.failure = 'TOKEN_UNKNOWN';
  accessControl.forget('x');
  await expect(canRead('x')).rejects.toThrow('ACL not found');
});
