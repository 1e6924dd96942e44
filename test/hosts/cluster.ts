/** Sets up a cluster with the commands of the README, and asks its agents about their state. */
import { expect } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { Outcome } from './commands.ts';
import { documentedCommand } from './documents.ts';
import type { Host } from './host.ts';

const storedToken = '$(cat /etc/rollcall.d/operator.token /etc/rollcall.d/admin.token 2>/dev/null)';
const curl = `curl --silent --show-error --fail-with-body --max-time 20 --header "X-Consul-Token: ${storedToken}"`;

export interface JoinTokens {
  readonly server: string;
  readonly client: string;
}

/**
 * Runs the command of the README's "Set up a secure cluster" that matches the pattern, and resolves with its
 * output.
 */
export function runFromReadme(host: Host, pattern: RegExp, token = ''): Promise<string> {
  const command = documentedCommand('README.md', 'Set up a secure cluster', pattern);
  return host.run(command.replace('TOKEN', token), { user: 'admin' });
}

/** Runs `rollcall init` and starts the service. Resolves with the output of `init`, and the tokens in it. */
export async function init(host: Host): Promise<{ output: string; tokens: JoinTokens }> {
  const output = await runFromReadme(host, /^sudo rollcall init/);
  const [server, client] = output.match(/(?<=rollcall enroll )rollcall1-\S+/g) ?? [];
  if (server === undefined || client === undefined) throw new Error(`init printed no tokens:\n${output}`);
  await start(host);
  return { output, tokens: { server, client } };
}

/** Runs `rollcall enroll` and starts the service. Resolves with the output of `enroll`. */
export async function enroll(host: Host, token: string): Promise<string> {
  const output = await runFromReadme(host, /^sudo rollcall enroll TOKEN/, token);
  await start(host);
  return output;
}

/** Enables and starts the service. */
export async function start(host: Host): Promise<void> {
  await runFromReadme(host, /^sudo systemctl enable/);
}

/**
 * Resolves with the JSON of a path such as `/v1/agent/members`. It uses the token that `init` or `enroll` has
 * stored, if there is one.
 */
export async function get<Body>(host: Host, path: string): Promise<Body> {
  return JSON.parse(await host.run(`${curl} 'http://127.0.0.1:8500${path}'`));
}

/**
 * Sends a PUT request with the same token as `get`. The exit code is 0 if it has succeeded, and the output is
 * the response.
 */
export function put(host: Host, path: string, body: object = {}): Promise<Outcome> {
  return host.attempt(
    `${curl} --request PUT --data '${JSON.stringify(body)}' 'http://127.0.0.1:8500${path}'`,
  );
}

/**
 * Resolves with the address of each member that is alive in the gossip of this host, by the name of the
 * member.
 */
export async function aliveMembers(host: Host): Promise<Record<string, string>> {
  const members = await get<Array<{ Name: string; Addr: string; Status: number }>>(host, '/v1/agent/members');
  return Object.fromEntries(
    members.filter(({ Status }) => Status === 1).map(({ Name, Addr }) => [Name, Addr]),
  );
}

/** Resolves with the name of the leader, or undefined. */
export async function leaderName(server: Host): Promise<string | undefined> {
  return (await raftServers(server)).find(({ Status }) => Status === 'leader')?.Name;
}

/** Resolves with the whole event log. With `stale`, it is the copy of this server. */
export async function eventLog(server: Host, mode?: 'stale'): Promise<HealthEvent[]> {
  const events: HealthEvent[] = [];
  for (;;) {
    const page = await get<HealthEvent[]>(
      server,
      `/v1/events?after=${events.at(-1)?.Offset ?? 0}&limit=1000${mode ? `&${mode}` : ''}`,
    );
    events.push(...page);
    if (page.length < 1000) return events;
  }
}

/**
 * Returns a line such as `check.changed web-1 service:shop critical` for each event that says that something
 * is wrong.
 */
export function failuresIn(events: readonly HealthEvent[]): string[] {
  const badKinds = /^(node\.missing|server\.warning|journal\.lost|outage\.started|security\..*)$/;
  return events
    .filter(({ Kind }) => !/^(problem|alert)\./.test(Kind))
    .filter(({ Kind, To }) => badKinds.test(Kind) || ['failed', 'warning', 'critical', 'stale'].includes(To))
    .map(({ Kind, Node, Check, To }) => [Kind, Node, Check, To].filter(Boolean).join(' '));
}

/**
 * Waits until all servers vote, each host sees exactly these hosts alive, and the catalog has them with only
 * passing checks.
 */
export async function waitUntilHealthy(servers: readonly Host[], clients: readonly Host[]): Promise<void> {
  const hosts = [...servers, ...clients];
  const namesOf = (some: readonly Host[]) => some.map(({ name }) => name).sort();
  const voters = async () =>
    (await raftServers(servers[0]!)).flatMap(({ Name, Status, Healthy }) =>
      Status !== 'non-voter' && Healthy ? [Name] : [],
    );
  await expect
    .poll(async () => (await voters()).sort(), { message: 'healthy voters' })
    .toEqual(namesOf(servers));
  for (const host of hosts) {
    const alive = async () => Object.keys(await aliveMembers(host)).sort();
    await expect.poll(alive, { message: `members on ${host.name}` }).toEqual(namesOf(hosts));
    // The package brings checks of its own, so a host with only the check of gossip has not synced yet.
    await expect
      .poll(() => checksOf(servers[0]!, host.name), { message: `checks of ${host.name}` })
      .toSatisfy((checks: Record<string, string>) => {
        const statuses = Object.values(checks);
        return statuses.length > 1 && statuses.every((status) => status === 'passing');
      });
  }
}

/** Resolves with the status of each check of a node in the catalog, by the id of the check. */
export async function checksOf(host: Host, node: string): Promise<Record<string, string>> {
  const checks = await get<Array<{ CheckID: string; Status: string }>>(host, `/v1/health/node/${node}`);
  return Object.fromEntries(checks.map(({ CheckID, Status }) => [CheckID, Status]));
}

/** Resolves with the process id of the agent, which changes when the service restarts. */
export function agentPid(host: Host): Promise<string> {
  return host.run('systemctl show --value --property=MainPID rollcall');
}

async function raftServers(server: Host) {
  type Server = { Name: string; Status: 'leader' | 'voter' | 'non-voter'; Healthy: boolean };
  const { Servers } = await get<{ Servers: Record<string, Server> }>(server, '/v1/operator/autopilot/state');
  return Object.values(Servers);
}
