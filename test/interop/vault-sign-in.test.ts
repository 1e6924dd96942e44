/** Single sign-on with Vault as the provider. Its API takes the place of the browser. */
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { AgentHarness } from '../agent/agent-harness.ts';
import { redirectUri, startSsoAgent } from '../agent/api/http/ui/sso-agent.ts';
import { until } from '../e2e/agents.ts';
import { describeWithPeers } from '../peers.ts';
import { freePort } from '../ports.ts';

describeWithPeers('Vault as a provider', ['vault'], () => {
  test('a person gets a token only as a member of the group', async () => {
    // Vault also listens on the next port, which an agent may get on 127.0.0.1.
    const address = `127.0.0.82:${await freePort()}`;
    const flags = [
      '-dev',
      '-dev-no-store-token',
      '-dev-root-token-id=root',
      `-dev-listen-address=${address}`,
    ];
    const process = spawn('vault', ['server', ...flags], { stdio: 'ignore' });
    onTestFinished(() => void process.kill('SIGKILL'));
    const vault = async (path: string, body?: object, token = 'root') => {
      const post = body && { method: 'POST', body: JSON.stringify(body) };
      const response = await fetch(`http://${address}/v1/${path}`, {
        ...post,
        headers: { 'X-Vault-Token': token },
      });
      const text = await response.text();
      expect(response.ok, text).toBe(true);
      return JSON.parse(text || '{}');
    };
    const agent = await startSsoAgent(new AgentHarness());
    await until('Vault is ready', () => vault('sys/mounts/secret').catch(() => false));
    await vault('sys/auth/userpass', { type: 'userpass' });
    await vault('auth/userpass/users/ada', { password: 'x' });
    const { auth } = await vault('auth/userpass/login/ada', { password: 'x' });
    const provider = 'identity/oidc/provider/default';
    await vault('identity/oidc/scope/groups', { template: '{"groups":{{identity.entity.groups.names}}}' });
    await vault(provider, { scopes_supported: ['groups'] });
    await vault('identity/oidc/client/rollcall', {
      redirect_uris: [redirectUri],
      assignments: ['allow_all'],
    });
    const { client_id, client_secret } = (await vault('identity/oidc/client/rollcall')).data;

    const options = `--client-id ${client_id} --on-call group:ops --issuer http://${address}/v1/${provider}`;
    expect((await agent.set(options, 'another')).error).toContain('the client secret is wrong');
    expect((await agent.set(`${options}/`, client_secret)).error).toContain('calls itself');
    expect((await agent.set(options, client_secret)).error).toBe('');

    const signIn = async () => {
      const { url, finish } = await agent.begin();
      const answer = await vault(`${provider}/authorize${new URL(url).search}`, undefined, auth.client_token);
      return finish(`${new URLSearchParams(answer)}`);
    };
    expect((await signIn()).text).toContain('Groups: the provider sent none');
    await vault('identity/group', { name: 'ops', member_entity_ids: [auth.entity_id] });
    expect((await signIn()).json()).toMatchObject({ Policies: [{ Name: 'on-call' }] });
    await vault('sys/seal', {});
    expect((await agent.set(options, client_secret)).error).toContain('HTTP status 503');
  });
});
