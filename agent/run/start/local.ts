/** The services, checks and tokens of this agent. */

import type { CheckHost } from '../../../checks/types/index.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { startTask } from '../../../proto/runtime/tasks/tasks.ts';
import type { AccessControl } from '../../api/acl/access-control.ts';
import { AgentTokens } from '../../api/acl/agent-tokens.ts';
import { SavedRights } from '../../api/acl/saved-rights.ts';
import { openNetworkProblem } from '../../config/open-network.ts';
import { leaderClock } from '../../link/servers/clock-offset.ts';
import { isOutage } from '../../link/servers/outage.ts';
import { withToken } from '../../link/servers/with-token.ts';
import { aliasChecksFromCatalog } from '../../local/alias-checks.ts';
import { guardedCheckTypes } from '../../local/applied/address-rules.ts';
import { AppliedWork } from '../../local/applied/applied-work.ts';
import { hostPolicy } from '../../local/applied/host-policy.ts';
import type { SlowLink } from '../../local/applied/target-checks.ts';
import { reportClockJumps } from '../../local/clock-jumps.ts';
import { LocalRuntime } from '../../local/local-runtime.ts';
import { redactCheckOutput } from '../../local/redact-output.ts';
import { SiteChecks } from '../../local/site-checks/site-checks.ts';
import type { AgentContext, AgentHost } from './context.ts';
import { readTokenHashes } from './token-hashes.ts';

export interface LocalParts {
  readonly local: LocalRuntime;
  /** The agent's own ACL tokens. Null if ACLs are off. */
  readonly agentTokens: AgentTokens | null;
  /** The rights of tokens that survive a restart. Undefined if ACLs are off, and on a server. */
  readonly savedRights: SavedRights | undefined;
  readonly fleet: AppliedWork;
  readonly siteChecks: SiteChecks;
  /** The ports of the HTTP API. The set is empty until the listeners have started. */
  readonly apiPorts: Set<number>;
}

interface Servers {
  readonly rpc: Rpc;
  readonly acl: AccessControl | null;
}

/**
 * Loads the agent's services, checks and tokens from disk. Checks start only later, when the HTTP API is
 * listening. The `servers` callback, which returns the connection to the servers, is not called before then
 * either.
 */
export async function openLocal(context: AgentContext, servers: () => Servers): Promise<LocalParts> {
  const { config, current, host, folder, logger, running } = context;
  const { clock, random, disk } = host;
  const { sandbox } = host.checkHost;
  running.onStop(() => sandbox.stop());
  // Kills processes of scripts that an earlier run of the agent left behind.
  await sandbox.killOrphans();
  const rpc = () => servers().rpc;
  const apiPorts = new Set<number>();
  const checkHost = completeCheckHost(host, rpc, (id) => local.services.registrations.tokenOf(id));
  const guarded = guardedCheckTypes(checkHost, config.appliedChecks, apiPorts);
  const checkTypes = redactCheckOutput(guarded, context.secrets.current);
  const local: LocalRuntime = await LocalRuntime.open({
    config,
    disk,
    directDisk: host.directDisk,
    clock,
    random,
    bootId: host.bootId,
    isShuttingDown: host.isShuttingDown,
    suspendedMs: host.suspendedMs,
    folder,
    logger,
    checkTypes,
    accessOf: config.acl === null ? undefined : (token) => servers().acl!.accessOf(token),
    rpc,
    isOutage: () => isOutage(rpc()),
    askTimeLeft: () => rpc().call('maintenance.timeLeft', { node: config.nodeName }),
  });
  running.onStop(() => local.stop());
  const record = local.record.bind(local);
  running.onStop(startTask((signal) => reportClockJumps({ clock, logger, record }, signal)));
  const agentTokens =
    config.acl === null
      ? null
      : new AgentTokens(
          () => current.config.aclTokens,
          config.acl.keepsTokens ? local.store.value('acl-tokens') : null,
        );
  if (agentTokens !== null) context.secrets.add(() => agentTokens.setSecrets());
  const savedRights =
    config.acl === null || config.server
      ? undefined
      : new SavedRights({
          clock,
          stored: local.store.value('acl-rights'),
          node: config.nodeName,
          enrolled: config.enrollment === null ? undefined : await readTokenHashes(context),
        });
  const outputLimits = () => ({
    bytesMax: current.config.checkOutputBytesMax,
    discard: current.config.discardCheckOutput,
  });
  const fleet = await AppliedWork.open({
    clock,
    random,
    logger,
    checkTypes,
    rpc,
    identity: context.identity,
    policy: hostPolicy(() => current.config),
    outputLimits,
    stored: local.store.value('applied'),
    onRun: (report) => {
      local.services.running.values.record(report, 'targets');
      local.valueSaver.note(report.definition.id, report.result.status);
    },
    setFleetChecks: (checks) => local.services.setFleetChecks(checks),
  });
  running.onStop(() => fleet.stop());
  const siteChecks = new SiteChecks({
    ...context.identity,
    clock,
    logger,
    checkTypes,
    rpc,
    outputLimits,
    state: local.state,
    definitions: () => local.services.siteChecks ?? [],
  });
  running.onStop(() => siteChecks.stop());
  return { local, agentTokens, savedRights, fleet, siteChecks, apiPorts };
}

export function startChecks(
  { current, host }: AgentContext,
  { local, fleet, siteChecks }: LocalParts,
  slowLink?: SlowLink,
): void {
  local.start(current.config, fleet.fleetChecks);
  local.services.agentChecks.reportConfig('network', openNetworkProblem(current.config));
  local.services.agentChecks.reportConfig('files', refusalsText(current.config));
  fleet.start(slowLink);
  void siteChecks.run();
  host.onDiskProblem?.((problem) => local.services.agentChecks.report('disk', problem));
}

function refusalsText({ refusals }: AgentContext['config']): string | null {
  if (refusals.length === 0) return null;
  return `${refusals.join('\n')}\nThe checks run as they are written. Correct them, and run \`sudo rollcall reload\`.`;
}

/**
 * Aborts the running checks and starts no more. The agent calls this as soon as it is told to stop, because
 * leaving the cluster takes over a second. If the host is shutting down, its other services stop during that
 * time, and their checks would report failures. The later stop of the agent's parts waits for the aborted
 * runs.
 */
export function stopChecks({ local, fleet, siteChecks }: LocalParts): void {
  local.works.stop();
  void local.services.runner.stop();
  void fleet.stop();
  void siteChecks.stop();
}

function completeCheckHost(
  { checkHost, clock }: AgentHost,
  rpc: () => Rpc,
  tokenOf: (checkId: string) => string | undefined,
): CheckHost {
  return {
    ...checkHost,
    aliases: {
      checksOf: (node, service, id) => aliasChecksFromCatalog(withToken(rpc(), tokenOf(id)), node, service),
    },
    leaderClock: { measure: (timeoutMs) => leaderClock(rpc(), clock).measure(timeoutMs) },
  };
}
