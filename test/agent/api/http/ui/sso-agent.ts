/** A server with access control, for tests of single sign-on without a browser. */
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../../../../e2e/agents.ts';
import type { AgentHarness } from '../../../agent-harness.ts';
import { rollcall } from '../../../cli/harness.ts';

export const redirectUri = 'https://rollcall.example.com/ui/oidc/callback';

export async function startSsoAgent(harness: AgentHarness) {
  const root = randomUUID();
  harness.write(`
acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}
notify: {page_url: "https://Rollcall.example.com:443/"}`);
  await harness.start();
  const ask = (line: string, body?: unknown, token: string = root) => {
    const [method, path] = line.split(' ') as ['GET', string];
    return harness.request(method, `/v1/${path}`, body, { 'X-Consul-Token': token });
  };
  await until('the management token exists', async () => (await ask('GET acl/roles')).status === 200);
  const run = (line: string) => rollcall([...line.split(' '), '--http-addr', harness.url, '--token', root]);
  return {
    ask,
    run,
    async set(options: string, secret: string) {
      const folder = await mkdtemp(join(tmpdir(), 'rollcall-sso-'));
      await writeFile(`${folder}/secret`, `${secret}\n`);
      return run(`sso set ${options} --client-secret-file ${folder}/secret`).finally(() =>
        rm(folder, { recursive: true }),
      );
    },
    async begin() {
      const ClientNonce = randomUUID();
      const { AuthURL } = (await ask('POST acl/oidc/auth-url', { ClientNonce }, '')).json<{
        AuthURL: string;
      }>();
      return {
        url: AuthURL,
        finish: (Query: string) => ask('POST acl/oidc/callback', { ClientNonce, Query }, ''),
      };
    },
  };
}
