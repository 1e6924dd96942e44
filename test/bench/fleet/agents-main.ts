/**
 * A process with one server or many client agents, each started by `startAgent`. Its argument is the
 * configuration file.
 */
import { getHeapStatistics } from 'node:v8';
import type { HttpContext } from '../../../agent/api/http/context.ts';
import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { loadConfig } from '../../../agent/config/load.ts';
import type { ServerContext } from '../../../agent/link/servers/embedded-server.ts';
import { makeLogger } from '../../../agent/logger.ts';
import { startAgent } from '../../../agent/run/agent.ts';
import { openHost } from '../../../agent/run/daemon/real-host.ts';
import type { AgentHost } from '../../../agent/run/start/context.ts';
import { messageOf } from '../../../proto/errors.ts';
import { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import { measureBlocks } from '../support/block-meter.ts';
import { CheckedService, clientDisk } from './client-host.ts';
import type { FromProcess, ToProcess } from './messages.ts';
import { StandInGossip } from './stand-in-gossip.ts';

const post = (message: FromProcess) => void process.send!(message);
process.on('disconnect', () => process.exit(1));

const loaded = await loadConfig({ paths: [process.argv[2]!], flags: {} });
if (loaded.config === null) throw new Error(JSON.stringify(loaded.problems));
const template = loaded.config;
const logger = makeLogger(template, (line) => post({ kind: 'log', line }));
const shared = await openHost(template, logger);
const gossip = new StandInGossip(template.server);
const service = new CheckedService();
const serviceUrl = await service.listen((change) => post({ kind: 'http-changed', change }));
/** By node name. Client agents have no listeners: this process calls what their routes would call. */
const apis = new Map<string, HttpContext>();
// It reads all processes of the machine, and there was no earlier run.
shared.host.checkHost.sandbox.killOrphans = async () => {};

/**
 * The stand-in for gossip opens no port, so with the real test of ports every client agent would get a
 * warning.
 */
async function startServer(context: ServerContext) {
  const testPorts = async () => ({ gossipTcp: true, gossipUdp: true, rpc: true });
  return (await import('../../../agent/run/daemon/start-server.ts')).startServer(context, { testPorts });
}

async function start(config: AgentConfig, host: AgentHost, folder: DataFolder): Promise<void> {
  await startAgent({
    config,
    folder,
    logger,
    host: {
      ...host,
      startGossip: async (options) => {
        const membership = gossip.start(options);
        post({ kind: 'member', member: membership.self() });
        return membership;
      },
      startHttp: async (context, address, options) => {
        apis.set(config.nodeName, context);
        return config.server ? host.startHttp(context, address, options) : { address, stop: async () => {} };
      },
    },
    startServer: config.server ? startServer : null,
    keys: config.encrypt === null ? [] : [config.encrypt],
    readConfig: async () => config,
    configSignature: async () => '',
    onEnd: (failure) => logger.error(`agent ${config.nodeName} has to stop: ${messageOf(failure)}`),
  });
}

async function startClient({
  node,
  address,
  services,
}: Extract<ToProcess, { kind: 'start-client' }>): Promise<void> {
  const host = { ...shared.host, disk: clientDisk() };
  const dataDir = `${template.dataDir}/${node}`;
  const config: AgentConfig = {
    ...template,
    nodeName: node,
    dataDir,
    advertise: { ...template.advertise, host: address },
    services: template.services.map((each, at) => ({
      ...each,
      name: services[at]!,
      checks: each.checks.map((check) =>
        check.spec.type === 'http' ? { ...check, spec: { ...check.spec, url: serviceUrl + node } } : check,
      ),
    })),
  };
  await start(config, host, await DataFolder.open(dataDir, host));
}

async function receive(message: ToProcess): Promise<void> {
  switch (message.kind) {
    case 'start-server':
      return start(template, shared.host, shared.folder);
    case 'start-client':
      return startClient(message);
    case 'members':
      for (const member of message.members) gossip.update(member);
      return;
    case 'pings':
      for (const node of message.nodes) gossip.pingResults.set(node, message.result);
      return;
    case 'fail-http':
      service.failingShare = message.share;
      return;
    case 'update-ttl': {
      const { node, check, status } = message.change;
      apis.get(node)?.local.running.updateTtl(check, status, `${status} at ${Date.now()} `.padEnd(100, '.'));
    }
  }
}

function reportUsage(): void {
  const stop = measureBlocks();
  setTimeout(() => {
    const { wallMs: blockMs, cpuMs: blockCpuMs } = stop();
    reportUsage();
    const raft = apis.get(template.nodeName)?.raftStatus();
    const heapMiB = getHeapStatistics().used_heap_size / 2 ** 20;
    post({
      kind: 'usage',
      usage: {
        heapMiB,
        blockMs,
        blockCpuMs,
        term: Number(raft?.term ?? 0),
        isLeader: raft?.state === 'Leader',
      },
    });
  }, 1_000);
}

process.on('message', (message: ToProcess) => {
  receive(message).catch((error: unknown) => logger.error(`${message.kind} failed: ${messageOf(error)}`));
});
if (template.server) reportUsage();
post({ kind: 'ready' });
