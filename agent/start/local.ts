/** The services, checks and tokens of this agent. */

import type { CheckTypes } from '../../checks/types/check-type.ts';
import { checkTypes } from '../../checks/types/index.ts';
import type { Rpc } from '../../proto/rpc.ts';
import { startTask } from '../../proto/tasks.ts';
import type { AccessControl } from '../acl/access-control.ts';
import { AgentTokens } from '../acl/agent-tokens.ts';
import { withToken } from '../acl/with-token.ts';
import { aliasChecksFromCatalog } from '../local/alias-checks.ts';
import { reportClockJumps } from '../local/clock-jumps.ts';
import { LocalRuntime } from '../local/local-runtime.ts';
import { redactCheckOutput } from '../local/redact-output.ts';
import { leaderClock } from '../server-client/clock-offset.ts';
import { isOutage } from '../server-client/outage.ts';
import type { AgentContext, AgentHost } from './context.ts';

export interface LocalParts {
  readonly local: LocalRuntime;
  /** Null while access control is off. */
  readonly agentTokens: AgentTokens | null;
}

interface Servers {
  readonly rpc: Rpc;
  readonly acl: AccessControl | null;
}

/** Reads the state on disk. No check runs, and `servers` is not called, before the HTTP API listens. */
export async function openLocal(context: AgentContext, servers: () => Servers): Promise<LocalParts> {
  const { config, current, host, folder, logger, running } = context;
  const { clock, random, disk } = host;
  const { sandbox } = host.checkHost;
  running.onStop(() => sandbox.stop());
  // Kills processes of scripts that an earlier run of the agent left behind.
  await sandbox.killOrphans();
  const rpc = () => servers().rpc;
  const types = makeCheckTypes(host, rpc, (id) => local.services.tokenOf(id));
  const local: LocalRuntime = await LocalRuntime.open({
    config,
    disk,
    clock,
    random,
    folder,
    logger,
    checkTypes: redactCheckOutput(types, () => current.config.secrets),
    accessOf: config.acl === null ? undefined : (token) => servers().acl!.accessOf(token),
    isOutage: () => isOutage(rpc()),
  });
  running.onStop(() => local.stop());
  const record = local.record.bind(local);
  running.onStop(startTask((signal) => reportClockJumps({ clock, logger, record }, signal)));
  const agentTokens =
    config.acl === null
      ? null
      : new AgentTokens(
          () => current.config.aclTokens,
          config.acl.keepsTokens ? local.store.value('acl-tokens', { mode: 0o600 }) : null,
        );
  return { local, agentTokens };
}

export function startChecks({ current, host }: AgentContext, { local }: LocalParts): void {
  local.start(current.config);
  host.onDiskProblem?.((problem) => local.services.agentChecks.report('disk', problem));
}

function makeCheckTypes(
  { checkHost, clock }: AgentHost,
  rpc: () => Rpc,
  tokenOf: (checkId: string) => string | undefined,
): CheckTypes {
  return checkTypes({
    ...checkHost,
    aliases: {
      checksOf: (node, service, id) => aliasChecksFromCatalog(withToken(rpc(), tokenOf(id)), node, service),
    },
    leaderClock: { offsetMs: (timeoutMs) => leaderClock(rpc(), clock).offsetMs(timeoutMs) },
  });
}
