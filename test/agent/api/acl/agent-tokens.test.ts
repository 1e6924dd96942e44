import { expect, test } from 'vitest';
import { AgentTokens } from '../../../../agent/api/acl/agent-tokens.ts';

const configured = { initialManagement: '', agent: '', default: 'd', dns: '', agentRecovery: '' };

test('the agent and DNS use the default token unless they have their own', async () => {
  const tokens = new AgentTokens(() => configured, null);
  expect(tokens.current()).toMatchObject({ agent: 'd', dns: 'd' });
  expect(await tokens.set('acl_token', 'new')).toBe(true);
  expect(await tokens.set('agent', 'own')).toBe(true);
  expect(tokens.current()).toMatchObject({ default: 'new', agent: 'own', dns: 'new' });
  expect(await tokens.set('constructor', 'x')).toBe(false);
});

test('tokens that were set survive a restart if the configuration says so', async () => {
  let stored: object | undefined;
  const saved = {
    read: () => stored,
    write: (value: object) => {
      stored = value;
    },
    saved: async () => {},
  };
  await new AgentTokens(() => configured, saved).set('agent', 'own');
  expect(new AgentTokens(() => configured, saved).current().agent).toBe('own');
});
