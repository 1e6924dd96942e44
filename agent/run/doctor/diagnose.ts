/**
 * `rollcall doctor`. A running agent examines itself, because only its process has its user, limits and keys.
 */
import { isInImage } from '../../../checks/host/image.ts';
import { messageOf } from '../../../proto/errors.ts';
import { formatAddress, parseAddress } from '../../../proto/parse/address.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { hostZone, hostZoneAdvice } from '../../../proto/runtime/host-zone.ts';
import {
  type Diagnosis,
  type Finding,
  type Result,
  skipped,
  warning,
} from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { type ReadText, readText } from '../../config/sources/files.ts';
import { loadKeyring, ringOf } from '../../gossip/runtime/keyring-file.ts';
import { serverAddressFromTags } from '../../gossip/runtime/member-tags.ts';
import { examineCertificates } from './certificates.ts';
import {
  examineClock,
  examineHeartbeat,
  examineKeys,
  examineReceivers,
  examineServers,
  examineVersions,
  type GossipingAgent,
} from './cluster.ts';
import { examineConfigFiles } from './config-files.ts';
import { examineDns, type JoinAddress, resolveJoinAddresses } from './dns.ts';
import { askWithFiles, examineAdmission, examineCopy } from './enrollment.ts';
import { examineHostRoot } from './host-root.ts';
import { examineNetwork } from './network.ts';
import { examinePorts } from './ports.ts';
import { examineReachability } from './reachability.ts';
import { examineLink, examineUrls, type RemoteAgent } from './remote.ts';
import { examineRemotePort } from './remote-port.ts';
import { examineDescriptors, examineDisk } from './resources.ts';
import { examineRights } from './rights.ts';

/**
 * Time limit for each examination, so that a hanging disk cannot hide the other findings. It is below the
 * 30 s that commands wait for a response.
 */
const subjectTimeoutMs = 25_000;

/** Rights that systemd will give the agent, but that this process does not have. */
export interface ServiceRights {
  /** Reads files, including the systemd credentials of the service. */
  readonly read?: ReadText | undefined;
  readonly mayUseLowPorts?: boolean | undefined;
}

/** Examines this host and its connections. `agent` is null outside of an agent. Never rejects. */
export async function diagnose(
  config: AgentConfig,
  agent: GossipingAgent | RemoteAgent | null,
  { read = readText, mayUseLowPorts = false }: ServiceRights = {},
): Promise<Diagnosis> {
  const ports = agent === null ? examinePorts(config, mayUseLowPorts) : null;
  const clock = agent === null ? Promise.resolve([skipped('Needs a running agent.')]) : examineClock(agent);
  const names = agent?.findUnknownNames?.().then((found) => (found ?? []).map((text) => warning(text, '')));
  const examineCluster = (): Subjects => {
    if (agent === null && config.remote !== null) return { servers: examineUrls(config), clock };
    if (agent !== null && 'link' in agent)
      return { servers: examineLink(agent), ...(names && { names }), clock };
    return examineGossipCluster(config, agent, read, { ports, names, clock });
  };
  const { doubt } = hostZone();
  const subjects = {
    ...(ports && { ports }),
    ...examineCluster(),
    ...(agent === null && config.enrollment !== null && { identity: examineCopy(config) }),
    certificates: clock.catch(() => []).then((found) => examineCertificates(config, read, found)),
    ...(agent && { receivers: examineReceivers(agent) }),
    heartbeat: examineHeartbeat(config, agent),
    ...(agent && { config: examineConfigFiles(config) }),
    ...(doubt && { timezone: Promise.resolve([warning(doubt, hostZoneAdvice)]) }),
    rights: examineRights(config),
    ...((config.hostRoot !== null || isInImage()) && { host: examineHostRoot(config) }),
    disk: examineDisk(config),
    descriptors: examineDescriptors(config),
  };
  const findings = await Promise.all(Object.entries(subjects).map(([name, work]) => findingsOf(name, work)));
  return { Node: config.nodeName, Findings: findings.flat() };
}

type Examination = Promise<readonly Result[]>;
/** The running examinations by their subject, in the order of the output. */
type Subjects = Record<string, Examination>;

/** Examines how a server or a client agent takes part in its cluster. */
function examineGossipCluster(
  config: AgentConfig,
  agent: GossipingAgent | null,
  read: ReadText,
  { ports, names, clock }: { ports: Examination | null; names: Examination | undefined; clock: Examination },
): Subjects {
  const joins = resolveJoinAddresses(config);
  // On a host that was enrolled with a join token, ask the servers whether they still accept the host, and
  // for the current gossip keys. Skip that inside a running agent, which asks the servers itself and already
  // has the keys.
  const reply = agent === null && config.enrollment !== null ? askWithFiles(config) : null;
  const admission = reply?.then(
    (answer) => (answer.outcome === 'admitted' ? answer : null),
    () => null,
  );
  const currentKeys = async () => {
    const ofServers = (await admission)?.gossipKeys;
    return agent?.gossip.ring().keys ?? (ofServers ? ringOf(ofServers).keys : await savedKeys(config));
  };
  // On an enrolled host, prefer the current list of servers to `retry_join`, which names the servers at the
  // time of enrollment.
  const joinsToPing = async (): Promise<JoinAddress[]> => {
    if (agent !== null && config.enrollment !== null && otherServers(config, agent).length > 0) return [];
    const current = (await admission)?.servers.map(({ gossip }) => parseAddress(gossip, 0));
    return current?.map((endpoint) => ({ host: endpoint.host, endpoints: [endpoint], error: '' })) ?? joins;
  };
  const network = async () =>
    examineNetwork(config, await currentKeys(), agent?.gossip.members() ?? [], await joinsToPing());
  // If no agent is running, this process listens on the agent's ports for the test. If an agent holds those
  // ports, perhaps between two restarts, the test is skipped.
  const reachability = async () => [
    await examineReachability({
      config,
      keys: await currentKeys(),
      token: agent === null ? config.aclTokens.agent : agent.token,
      servers: agent ? otherServers(config, agent) : ((await admission)?.servers.map(({ rpc }) => rpc) ?? []),
      read,
      isAgentRunning: agent !== null,
    }),
  ];
  return {
    ...(agent && { servers: examineServers(agent) }),
    ...(reply && { servers: reply.then(async (answer) => [await examineAdmission(config, answer)]) }),
    ...(names && { names }),
    ...(agent && { versions: examineVersions(agent) }),
    dns: joins.then(examineDns),
    network: network(),
    // Run this after the port check, because both listen on the agent's ports.
    reachability: Promise.resolve(ports).then(reachability),
    ...(config.server &&
      config.ports.remote !== -1 && { remote: examineRemotePort(config, agent !== null, read) }),
    clock,
    keys: examineKeys(config, agent),
  };
}

/**
 * Returns the RPC addresses of the other servers. Servers that gossip considers failed are included, because
 * gossip is wrong about them if they cannot reach this host.
 */
function otherServers({ nodeName }: AgentConfig, { gossip }: GossipingAgent): string[] {
  return gossip.members().flatMap((member) => {
    const server = member.name === nodeName || member.state === 'left' ? null : serverAddressFromTags(member);
    return server === null ? [] : [formatAddress(server.rpc)];
  });
}

/** The gossip keys with which an agent would start. Rejects if the keyring file is damaged. */
export async function savedKeys({
  dataDir,
  keepsKeyring,
  encrypt,
}: AgentConfig): Promise<readonly Uint8Array[]> {
  if (encrypt === null) return [];
  const path = dataDir !== null && keepsKeyring ? `${dataDir}/local/gossip.keyring` : null;
  return (await loadKeyring(new RealDisk(), path, [encrypt])).keys;
}

async function findingsOf(Subject: string, work: Promise<readonly Result[]>): Promise<Finding[]> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(reject, subjectTimeoutMs, new Error(`no result in ${subjectTimeoutMs / 1_000} s`));
  });
  const results = await Promise.race([work, timeout]).catch((error) => [
    warning(`The examination failed: ${messageOf(error)}.`, ''),
  ]);
  clearTimeout(timer);
  return results.map((result) => ({ Subject, ...result }));
}
