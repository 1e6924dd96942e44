/**
 * The examinations of `rollcall doctor` that need a running agent: its connection to the servers, its clock,
 * and the gossip keys of all members.
 */
import type { Admission } from '../../../proto/enrollment/exchange.ts';
import { messageOf } from '../../../proto/errors.ts';
import { keyToBase64 } from '../../../proto/gossip/encryption.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import {
  critical,
  orPassing,
  passing,
  type Result,
  skipped,
  warning,
} from '../../../proto/schema/doctor-finding.ts';
import { programVersion } from '../../../proto/version.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { noReceiver } from '../../api/text/problems.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import { serverAddressFromTags, versionFromTags } from '../../gossip/runtime/member-tags.ts';
import { joinCluster, moveToCluster } from '../../gossip/runtime/retry-join.ts';
import { type Lockout, needsRepair } from '../../link/enrollment/ask-to-rejoin.ts';
import { leaderClock } from '../../link/servers/clock-offset.ts';
import { otherDatacenterReason } from '../../link/servers/known-servers.ts';
import { remoteVersions, upgradeStatus, versionWarnings } from '../../link/servers/upgrade-status.ts';

export interface RunningAgent {
  readonly clock: Clock;
  readonly rpc: Rpc;
  /** On a server, the notification rules of `rollcall apply`. Otherwise null. */
  readonly appliedNotify: AgentConfig['notify'];
  /**
   * Why the last connection to a server failed, followed by why the last catalog update failed. Each is '' if
   * there was no failure.
   */
  readonly connectionError: string;
  readonly syncError: string;
  /** Whether `connectionError` is that of a server of another cluster. Default: false. */
  readonly isServerForeign?: boolean | undefined;
  /** The servers' message about the services that this host may not register, or ''. */
  readonly serviceRefusal: string;
  /** The secret of the agent's token; undefined without access control. */
  readonly token: string | undefined;
  /**
   * Returns a warning for each node or service that the configuration names and the cluster lacks; null if no
   * server responds.
   */
  readonly findUnknownNames?: () => Promise<readonly string[] | null>;
}

export interface GossipingAgent extends RunningAgent {
  readonly gossip: GossipMembership;
  /**
   * Asks the servers whether they still accept this host's certificate (see `askToRejoin`). Null unless the
   * host was enrolled with a join token.
   */
  readonly askToRejoin: (() => Promise<Admission | Lockout>) | null;
}

const timeoutMs = 3_000;
const offsetWarningMs = 1_000;
const offsetCriticalMs = 30_000;

/**
 * Examines the connection to the servers. A host that was enrolled with a join token also asks the servers
 * whether they still accept it (`askToRejoin`). Their answer explains a failure better than the errors of
 * gossip and RPC do.
 */
export async function examineServers(agent: GossipingAgent): Promise<Result[]> {
  const [results, reply] = await Promise.all([examineConnection(agent), agent.askToRejoin?.()]);
  if (reply?.outcome !== 'lockedOut') return results;
  if (needsRepair(reply)) return [critical(reply.message, reply.advice)];
  if (results[0]!.Status !== 'critical' || reply.cause === 'unavailable') return results;
  return [critical(`${reply.message} Changes of this host are not recorded now.`, reply.advice)];
}

async function examineConnection({
  rpc,
  gossip,
  connectionError,
  isServerForeign,
  syncError,
  serviceRefusal,
  askToRejoin,
}: GossipingAgent): Promise<Result[]> {
  const servers = gossip.members().filter((member) => serverAddressFromTags(member) !== null);
  const failed = joinNames(servers.filter(({ state }) => state === 'failed').map(({ name }) => name));
  const restart = failed && `Start the failed servers: ${failed}.`;
  const status = await rpc.call('status', {}, { timeoutMs }).catch(messageOf);
  if (typeof status === 'string') {
    const reason = otherDatacenterReason(gossip, gossip.self().tags.dc ?? '') || connectionError || status;
    const advice = servers.length > 0 ? restart : askToRejoin === null ? joinCluster : '';
    return [critical(`No server responds: ${reason}.`, isServerForeign ? moveToCluster : advice)];
  }
  if (!status.leaderName) {
    // The other servers may have a leader that this one has not heard from yet.
    const advice =
      restart ||
      'A server that has just started needs a few seconds to find the leader. Otherwise start a majority of the servers. A new cluster needs bootstrap_expect of them.';
    return [
      critical(
        'The server that answers knows no leader, so changes of this host are not recorded now.',
        advice,
      ),
    ];
  }
  if (syncError !== '') {
    const advice = /ACL|denied/.test(syncError)
      ? 'Set acl.tokens.agent to a token that may write this node and its services.'
      : '';
    return [critical(`The last update of the catalog failed: ${syncError}.`, advice)];
  }
  // This call fails if the token lacks `operator:read`. The warnings about servers are then left out.
  const listed = await rpc.call('server.list', { stale: true }, { timeoutMs }).catch(() => null);
  const warnings = listed?.servers.flatMap((server) => server.warnings ?? []) ?? [];
  if (serviceRefusal !== '') warnings.push(serviceRefusal);
  const leader = `The leader is ${status.leaderName}`;
  return [
    failed === '' ? passing(`${leader}.`) : warning(`${leader}, but not all servers are alive.`, restart),
    ...warnings.map((text) => warning(text, '')),
  ];
}

export async function examineVersions({ rpc, gossip }: GossipingAgent): Promise<readonly Result[]> {
  // `examineServers` reports it if no server responds.
  const upgrade = await upgradeStatus(rpc, gossip.members()).catch(() => null);
  const members = gossip.members().map((member) => ({ ...member, version: versionFromTags(member.tags) }));
  const hosts = [...members, ...(await remoteVersions(rpc).catch(() => []))];
  return orPassing(versionWarnings(hosts, upgrade), `All hosts run rollcall ${programVersion}.`);
}

/** Only the leader knows the receivers that are in use, so the files of this host say nothing. */
export async function examineReceivers({ rpc }: Pick<RunningAgent, 'rpc'>): Promise<Result[]> {
  const status = await rpc
    .call('GET /v1/notify/status', { param: '', query: '' }, { timeoutMs })
    .catch(() => null);
  if (status === null)
    return [
      skipped('This agent could not ask the leader for the receivers. `rollcall notify status` lists them.'),
    ];
  return [
    status.Configured ? passing('A receiver is configured.') : warning(noReceiver.text, noReceiver.advice),
    ...(status.Unnotified ?? []).map((text) => warning(text, '')),
  ];
}

export async function examineHeartbeat(
  { server, notify }: AgentConfig,
  agent: Pick<RunningAgent, 'appliedNotify' | 'rpc'> | null,
): Promise<Result[]> {
  if (!server) return [skipped('Only servers send the heartbeat.')];
  if ((agent?.appliedNotify ?? notify)?.heartbeat) {
    const status = await agent?.rpc
      .call('GET /v1/notify/status', { param: '', query: '' }, { timeoutMs })
      .catch(messageOf);
    if (typeof status === 'string')
      return [skipped(`A heartbeat is configured, but its last result is unknown: ${status}.`)];
    return [
      status?.HeartbeatError ? warning(status.HeartbeatError, '') : passing('A heartbeat is configured.'),
    ];
  }
  if (agent === null)
    return [skipped('The files have no heartbeat. Only a running agent knows whether one is applied.')];
  const status = await agent.rpc.call('status', {}, { timeoutMs }).catch(() => null);
  if (!status?.leaderName)
    return [skipped('This server knows no heartbeat, but without a leader it may lack the applied rules.')];
  return [
    warning(
      'No heartbeat is configured: nobody is notified when all servers are down or cannot reach any receiver.',
      'Set it under Notifications on the web page, or as notify.heartbeat.url, for example to a check of healthchecks.io.',
    ),
  ];
}

export async function examineClock({ rpc, clock }: RunningAgent): Promise<Result[]> {
  const measured = await leaderClock(rpc, clock).measure(timeoutMs);
  if (measured === null) return [skipped('There is no leader to compare with.')];
  const { offsetMs, certainMs } = measured;
  if (Math.abs(offsetMs) < offsetWarningMs)
    return [passing(`The clock differs from the leader's by ${Math.abs(offsetMs).toFixed(0)} ms.`)];
  // The time for which a request has waited for a connection looks like an offset.
  if (certainMs < offsetWarningMs) return [skipped('The leader answered too slowly to compare the clocks.')];
  const message = `The clock is ${Math.abs(offsetMs / 1_000).toFixed(1)} s ${offsetMs < 0 ? 'behind' : 'ahead of'} the leader's.`;
  const advice = 'Turn on NTP on both hosts: timedatectl set-ntp true';
  return [(certainMs < offsetCriticalMs ? warning : critical)(message, advice)];
}

/**
 * Examines gossip encryption, and compares this agent's keys with those of the other members. The results
 * never contain a key. A member that shares no key at all is found by `examineNetwork` instead.
 */
export async function examineKeys(
  { encrypt, bind }: AgentConfig,
  agent: GossipingAgent | null,
): Promise<Result[]> {
  if (encrypt === null) {
    if (/^(127\.|::1$)/.test(bind.host)) return [skipped('Gossip has no key, and listens only on loopback.')];
    return [
      warning(
        'Gossip is not encrypted: any host that reaches its port can join.',
        'Run `rollcall keygen` and set the key as encrypt on every agent.',
      ),
    ];
  }
  if (agent === null) return [passing('Gossip is encrypted.')];
  if (agent.askToRejoin !== null) return [compareWithServer(agent.gossip, await agent.askToRejoin())];
  const { rings, silent, failures } = await agent.gossip.keys('list', '');
  const own = ringText(rings[agent.gossip.self().name]);
  const different = Object.keys(rings).filter((name) => ringText(rings[name]) !== own);
  if (different.length > 0) {
    return [
      warning(
        `The gossip keys of ${joinNames(different)} differ from those of this agent.`,
        'See `rollcall keyring list`. `rollcall keyring rotate` gives all members one key.',
      ),
    ];
  }
  const unknown = [...silent, ...Object.keys(failures)];
  if (unknown.length > 0)
    return [warning(`No list of keys arrived from ${joinNames(unknown)}.`, 'See `rollcall keyring list`.')];
  return [passing('All alive members have the same gossip keys.')];
}

/**
 * Compares this host's gossip keys with those of a server. A host that was enrolled with a join token does
 * this because it is not allowed to list the keys of other hosts.
 */
function compareWithServer(gossip: GossipMembership, reply: Admission | Lockout): Result {
  if (reply.outcome === 'lockedOut') return passing('Gossip is encrypted.');
  if (ringText(reply.gossipKeys) === ringText(gossip.ring().keys.map(keyToBase64)))
    return passing(`This host has the same gossip keys as the server ${reply.server}.`);
  return warning(
    `The gossip keys of this host differ from those of the server ${reply.server}.`,
    'On a server, see `rollcall keyring list`. `rollcall keyring rotate --to KEY` gives all members one key.',
  );
}

/**
 * Converts a keyring to a text for comparison. The order of the keys after the primary key does not affect
 * the text.
 */
function ringText([primary, ...others]: readonly string[] = []): string {
  return [primary, ...others.sort()].join();
}
