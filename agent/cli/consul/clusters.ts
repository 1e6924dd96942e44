/** Connects a command to Consul and to rollcall at the same time. */
import type { Command } from 'commander';
import { type AgentOptions, apiOf, withConnection } from '../common-options.ts';
import { type Api, HttpError } from '../http-api.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

export interface Clusters {
  readonly consul: Api;
  readonly rollcall: Api;
}

interface Options extends AgentOptions {
  readonly consulAddr?: string;
  readonly consulTokenFile?: string;
}

export const managementPolicy = 'global-management';

export function withClusters(command: Command): Command {
  return withConnection(command)
    .option('--consul-addr <address>', 'address of Consul (default: CONSUL_HTTP_ADDR or 127.0.0.1:8500)')
    .option('--consul-token-file <file>', "file with Consul's management token (default: CONSUL_HTTP_TOKEN)");
}

/**
 * Variables that begin with `CONSUL_` apply only to Consul here. Rejects with `Exit` unless each address has
 * the expected program, and each token has all rights: a lesser token gets shorter lists without an error.
 */
export async function connect(options: Options, io: Io): Promise<Clusters> {
  const variables = (isOfConsul: boolean) =>
    Object.fromEntries(Object.entries(io.env).filter(([name]) => name.startsWith('CONSUL_') === isOfConsul));
  const consul = apiOf(
    { httpAddr: options.consulAddr, tokenFile: options.consulTokenFile },
    { ...io, ownAddress: undefined, env: { CONSUL_HTTP_TOKEN: 'anonymous', ...variables(true) } },
  );
  const rollcall = apiOf(options, { ...io, env: variables(false) });
  await verify(rollcall, 'rollcall', 'run the command with sudo on a server');
  await verify(consul, 'Consul', 'set --consul-token-file').catch((error: Error) => {
    // The advice after a failed connection names the option for rollcall's agent.
    error.message = error.message.replace('--http-addr or ROLLCALL_HTTP_ADDR', '--consul-addr');
    throw error;
  });
  return { consul, rollcall };
}

async function verify(api: Api, name: 'Consul' | 'rollcall', advice: string): Promise<void> {
  const statusOf = (error: unknown) => (error instanceof HttpError ? error.status : Promise.reject(error));
  // Only rollcall has this route.
  if (((await api.get('/v1/status/rights').catch(statusOf)) === 404) !== (name === 'Consul'))
    throw new Exit(
      exitFailed,
      `the program at ${api.base} is not ${name}: see --http-addr and --consul-addr`,
    );
  const token = await api.json('/v1/acl/token/self').catch(statusOf);
  // Status 401 says that the cluster has no access control.
  if (
    typeof token === 'number' ? token !== 401 : !token.Policies?.some(({ Name }) => Name === managementPolicy)
  )
    throw new Exit(exitFailed, `${name} needs a token with the policy ${managementPolicy}: ${advice}`);
}
