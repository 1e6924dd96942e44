/** Starts the listeners of the HTTP API and of DNS. */

import { formatAddress } from '../../../proto/parse/address.ts';
import { sharePending } from '../../../proto/runtime/tasks/share-pending.ts';
import { programVersion } from '../../../proto/version.ts';
import { readable } from '../../api/acl/readable.ts';
import type { HttpContext } from '../../api/http/context.ts';
import type { ListenerOptions } from '../../api/http/server.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { CronReports, type SavedCronReports } from '../../local/applied/cron-reports.ts';
import { listenError } from '../../startup-errors.ts';
import type { Cluster } from './cluster.ts';
import type { AgentContext, AgentHost } from './context.ts';
import type { LocalParts } from './local.ts';
import type { ServerConnection } from './server-connection.ts';
import { findUnknownNames } from './unknown-names.ts';

type Parts = LocalParts & ServerConnection;
type Commands = Pick<HttpContext, 'reload' | 'leave'>;

/**
 * Starts the HTTP and DNS listeners. If a port cannot be opened, rejects with a one-line error that names the
 * port and its configuration key.
 */
export async function startApi(
  context: AgentContext,
  parts: Parts,
  cluster: Cluster,
  agent: Commands,
): Promise<void> {
  const { current, host, onBug } = context;
  const { acl, agentTokens, rpc } = parts;
  const { clock, random } = host;
  const dnsAnswers = new Array<number>(16).fill(0);
  await startHttpServers(
    context,
    { ...httpContext(context, parts, cluster, agent), dnsAnswers },
    parts.apiPorts,
  );
  // DNS leaves out the nodes that gossip knows to have failed.
  if (cluster.gossip === null) return;
  const { membership } = cluster.gossip;
  await startDnsServers(context, {
    clock,
    random,
    onBug,
    onAnswer: (code) => dnsAnswers[code]!++,
    ...(acl === null
      ? { rpc, membership }
      : readable({ rpc, membership }, acl, () => agentTokens?.current().dns ?? '')),
    config: () => current.config,
  });
}

function httpContext(
  context: AgentContext,
  parts: Parts,
  cluster: Cluster,
  agent: Commands,
): Omit<HttpContext, 'dnsAnswers'> {
  const { config, current, host, folder, logger, running, onBug, onEnd } = context;
  const { local, acl, agentTokens, rpc, sync } = parts;
  const { gossip, link, server } = cluster;
  const { nodeName, datacenter } = config;
  const { clock, random, bootId, suspendedMs } = host;
  const stored = local.store.value<SavedCronReports>('cron-reports');
  const remoteHost = config.remote ? nodeName : undefined;
  const cronReports = new CronReports({
    remoteHost,
    clock,
    random,
    logger,
    rpc,
    stored,
    bootId,
    suspendedMs,
  });
  running.onStop(() => cronReports.stop());
  const diagnose = sharePending(() =>
    cluster.diagnose({
      clock,
      rpc,
      connectionError: link?.status().lastFailure ?? '',
      isServerForeign: link?.status().isForeign,
      syncError: sync.status().lastFailure,
      serviceRefusal: sync.serviceRefusal,
      appliedNotify: server?.appliedNotify() ?? null,
      token: agentTokens?.current().agent,
      findUnknownNames: () => findUnknownNames(current.config, parts),
    }),
  );
  return {
    acl,
    agentTokens,
    clock,
    random,
    gossip,
    rpc,
    local: local.services,
    works: local.works,
    repairs: local.repairs,
    cronReports,
    savedFeeds: local.store.value('feeds'),
    savedPage: local.store.value('status-page'),
    onBug,
    facts: {
      node: nodeName,
      nodeId: folder.meta.nodeId,
      datacenter,
      version: programVersion,
      server: server !== null,
      nodeMeta: config.nodeMeta,
      startedAtWallMs: clock.wallMs(),
    },
    config: () => current.config,
    secrets: context.secrets.current,
    linkStatus: () => link?.status() ?? null,
    syncStatus: () => sync.status(),
    saved: async () => {
      await Promise.all([local.services.saved(), local.works.saved(), local.journal.settled()]);
    },
    journalLength: () => local.journal.length,
    raftStatus: () => server?.raftStatus() ?? null,
    orphansKilled: () => host.checkHost.sandbox.orphansKilled,
    diagnose: () => diagnose(nodeName),
    reload: agent.reload,
    leave: agent.leave,
    stop: () => onEnd(null),
    httpsCertificates: host.httpsCertificates,
    appliedPageUrl: () => server?.appliedNotify()?.pageUrl ?? '',
    followLog: logger.follow,
    refusedConnections: () => context.refusals.totals(),
  };
}

async function startHttpServers(
  { config, host, logger, running, refusals }: AgentContext,
  context: HttpContext,
  apiPorts: Set<number>,
): Promise<void> {
  const { ports, clientHosts, httpsHosts, readOnlyHosts, httpsVerifyIncoming } = config;
  const start = async (
    what: string,
    key: string,
    hosts: readonly string[],
    port: number,
    how: ListenerOptions,
  ) => {
    if (port === -1) return;
    const onRefused = refusals.onPort(key.replace('ports.', ''));
    for (const listenHost of hosts) {
      const at = { host: listenHost, port };
      const http = await host.startHttp(context, at, { ...how, onRefused }).catch((error: unknown) => {
        throw listenError(what, key, at, error);
      });
      running.onStop(() => http.stop());
      if (!how.statusPage) apiPorts.add(http.address.port);
      const url = pageUrl(config, http.address, how);
      if (how.statusPage) logger.info(`status page: ${new URL('/', url)}`);
      else logger.info(`${how.readOnly ? 'read-only web page' : 'web page'}: ${url}`);
    }
  };
  if (!config.remote && (ports.statusPage !== -1 || config.statusPage !== null)) {
    const { keepPageSaved } = await import('../../api/http/ui/status-page.ts');
    const saving = new AbortController();
    void keepPageSaved(context, saving.signal);
    // The stop does not wait for the task, because its request hangs while no server answers.
    running.onStop(() => saving.abort());
  }
  const https = { certificates: host.httpsCertificates, verifyIncoming: httpsVerifyIncoming };
  await start('HTTP', 'ports.http', clientHosts, ports.http, {});
  await start('HTTPS', 'ports.https', httpsHosts, ports.https, { https });
  await start('read-only HTTP', 'ports.read_only', readOnlyHosts, ports.readOnly, { readOnly: true });
  await start('the status page', 'ports.status_page', config.statusPageHosts, ports.statusPage, {
    readOnly: true,
    statusPage: true,
  });
}

/**
 * Returns the URL of the web page for the log. A wildcard address such as 0.0.0.0 is replaced with the
 * advertised address, because a browser cannot open it.
 */
function pageUrl(
  { advertise }: AgentConfig,
  { host, port }: AgentConfig['bind'],
  { https }: ListenerOptions,
): string {
  const address = formatAddress({ host: ['0.0.0.0', '::'].includes(host) ? advertise.host : host, port });
  return `${https === undefined ? 'http' : 'https'}://${address}/ui`;
}

async function startDnsServers(
  { config, host, running, refusals }: AgentContext,
  context: Parameters<AgentHost['startDns']>[0],
): Promise<void> {
  if (config.ports.dns === -1) return;
  for (const dnsHost of config.dnsHosts) {
    const at = { host: dnsHost, port: config.ports.dns };
    const dns = await host.startDns(context, at, refusals.onPort('dns')).catch((error: unknown) => {
      throw listenError('DNS', 'ports.dns', at, error);
    });
    running.onStop(() => dns.stop());
  }
}
