/**
 * The agent's description of itself: `/v1/agent/self` in Consul's form, `/v1/agent/info` with everything that
 * rollcall adds.
 */
import { availableParallelism } from 'node:os';
import { formatAddress } from '../../../../proto/parse/address.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { consulRevision, consulVersion } from '../../../../proto/version.ts';
import type { AgentConfig } from '../../../config/agent-config.ts';
import type { Member, Membership } from '../../../gossip/core/membership.ts';
import { localTags, serverAddressFromTags } from '../../../gossip/runtime/member-tags.ts';
import type { HttpContext } from '../context.ts';
import type { AgentInfo, AgentSelf } from './agent-schemas.ts';
import { shapeCoordinate } from './coordinate.ts';
import { shapeMember } from './json-shapes.ts';

/**
 * Builds the response of `/v1/agent/self`. Clients read `Config.Datacenter`, `Config.NodeName` and `Member`.
 * The values of `Stats` are strings.
 */
export async function agentSelf(context: HttpContext): Promise<AgentSelf> {
  const { facts, gossip } = context;
  const coordinate = (await gossip?.membership.coordinates())?.get(facts.node);
  return {
    Config: {
      Datacenter: facts.datacenter,
      NodeName: facts.node,
      NodeID: facts.nodeId,
      Revision: consulRevision,
      Server: facts.server,
      Version: consulVersion,
    },
    DebugConfig: { ...consulDebugFields(context.config()), ...withoutSecrets(context.config()) },
    Coord: coordinate && shapeCoordinate(coordinate),
    Member: shapeMember(gossip?.membership.self() ?? describeAsMember(context)),
    Stats: await stats(context),
    Meta: facts.nodeMeta,
  };
}

/**
 * API clients of Consul read the name and the address of an agent from `Member`, so an agent that does not
 * gossip fills it too.
 */
function describeAsMember({ facts, config }: HttpContext): Member {
  return {
    name: facts.node,
    address: { host: config().advertise.host, port: 0 },
    tags: localTags({ ...facts, server: null, accessControl: config().acl !== null }),
    state: 'alive',
    incarnation: 0,
    sinceWallMs: facts.startedAtWallMs,
    vsn: [],
  };
}

/**
 * Fields of Consul's `DebugConfig` that other tools need: `consul debug` requires `EnableDebug`, and Nomad
 * 1.11 reads the rest. The constant values say that rollcall has no Go profiling, no gRPC port and no service
 * mesh.
 */
function consulDebugFields({ ports, dnsHosts }: AgentConfig) {
  const addresses = ports.dns === -1 ? [] : dnsHosts.map((host) => formatAddress({ host, port: ports.dns }));
  return {
    EnableDebug: false,
    DNSPort: ports.dns,
    DNSAddrs: ['tcp', 'udp'].flatMap((protocol) => addresses.map((address) => `${protocol}://${address}`)),
    GRPCPort: -1,
    ConnectEnabled: false,
  };
}

/**
 * Returns the configuration with "(hidden)" in place of the whole value of each setting that contains
 * secrets.
 */
function withoutSecrets(config: AgentConfig): Readonly<Record<string, unknown>> {
  const shown = config.settingTable.map(({ field, secret }) => [
    field,
    secret && config[field] !== null ? '(hidden)' : config[field],
  ]);
  return { ...Object.fromEntries(shown), configPaths: config.configPaths };
}

async function stats(context: HttpContext): Promise<Record<string, Record<string, string>>> {
  const { facts, local } = context;
  const membership = context.gossip?.membership;
  const checks = local.checks();
  const raft = context.raftStatus();
  const leaderMember = membership?.member(String(raft?.leader));
  const leader = leaderMember && serverAddressFromTags(leaderMember);
  return {
    agent: {
      check_monitors: String(checks.filter(({ type }) => type === 'script').length),
      check_ttls: String(checks.filter(({ type }) => type === 'ttl').length),
      checks: String(checks.length),
      services: String(local.services().length),
    },
    build: { version: consulVersion, revision: consulRevision, prerelease: '' },
    consul: facts.server
      ? {
          acl: context.acl === null ? 'disabled' : 'enabled',
          bootstrap: String(context.config().bootstrapExpect === 1),
          known_datacenters: '1',
          leader: String(raft?.state === 'Leader'),
          leader_addr: leader === undefined || leader === null ? '' : formatAddress(leader.rpc),
          server: 'true',
        }
      : {
          acl: context.acl === null ? 'disabled' : 'enabled',
          known_servers: String(context.linkStatus()?.known.length ?? 0),
          server: 'false',
        },
    ...(raft === null ? {} : { raft: toStrings(raft) }),
    runtime: {
      arch: process.arch,
      cpu_count: String(availableParallelism()),
      os: process.platform,
      version: process.version,
    },
    ...(membership && { serf_lan: await gossipStats(membership, context.config()) }),
  };
}

async function gossipStats(
  membership: Membership,
  { encrypt }: AgentConfig,
): Promise<Record<string, string>> {
  const gossip = await membership.stats();
  const members = membership.members();
  const count = (state: string) => members.filter((member) => member.state === state).length;
  return toStrings({
    members: members.length,
    failed: count('failed'),
    left: count('left'),
    encrypted: encrypt !== null,
    health_score: gossip.health_score,
    intent_queue: gossip.queue_intents,
    event_queue: gossip.queue_events,
    query_queue: gossip.queue_queries,
    member_time: gossip.member_time,
    event_time: gossip.event_time,
    query_time: gossip.query_time,
  });
}

function toStrings(values: Readonly<Record<string, unknown>>): Record<string, string> {
  const entries = Object.entries(values);
  return Object.fromEntries(
    entries.map(([key, value]) => [key, typeof value === 'string' ? value : JSON.stringify(value)]),
  );
}

export async function agentInfo(context: HttpContext): Promise<AgentInfo> {
  const { facts, clock, gossip } = context;
  const link = context.linkStatus();
  const sync = context.syncStatus();
  const members = gossip?.membership.members() ?? [];
  const states = [...new Set(members.map(({ state }) => state))].sort();
  const sent = gossip?.checkEventCounts() ?? { sent: 0, omitted: 0, waiting: 0 };
  const received = gossip?.localEvents.counts() ?? { received: 0, invalid: 0 };
  return {
    Name: facts.node,
    ID: facts.nodeId,
    Version: facts.version,
    Datacenter: facts.datacenter,
    Server: facts.server,
    StartedAt: isoTime(facts.startedAtWallMs),
    UptimeSeconds: Math.round((clock.wallMs() - facts.startedAtWallMs) / 1000),
    Servers: link && {
      Known: link.known.map(({ name, address }) => ({ Name: name, Address: address })),
      Current: link.used?.name ?? '',
      DisconnectedSince: isoTime(link.disconnectedSinceWallMs),
      LastError: link.lastFailure,
    },
    Journal: { Unacknowledged: context.journalLength() },
    Sync: {
      ComparedAt: isoTime(sync.comparedAtWallMs),
      Failures: sync.failures,
      LastError: sync.lastFailure,
    },
    Address: {
      Advertised: gossip === null ? '' : formatAddress(gossip.membership.self().address),
      Observed: (gossip?.observedAddresses() ?? []).map(({ address, by, atWallMs }) => ({
        Address: address,
        ReportedBy: by,
        At: isoTime(atWallMs),
      })),
    },
    Members: Object.fromEntries(
      states.map((state) => [state, members.filter((member) => member.state === state).length]),
    ),
    /**
     * Counts of the events about check status changes that this agent has sent by gossip, and has received by
     * gossip from all agents.
     */
    LocalEvents: {
      Sent: sent.sent,
      Omitted: sent.omitted,
      Queued: sent.waiting,
      Received: received.received,
      Undecodable: received.invalid,
    },
    OrphansKilled: context.orphansKilled(),
    Gossip: (await gossip?.membership.stats()) ?? {},
    Raft: context.raftStatus(),
  };
}
