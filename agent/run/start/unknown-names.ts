/**
 * Warns about nodes and services that the configuration names but that the cluster does not have, such as a
 * misspelled
 * node on the status page. Only the servers know the names, so `rollcall validate` cannot find these mistakes.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { NameQuery } from '../../../proto/rpc/rpc.ts';
import { retryUntilDone, startTask } from '../../../proto/runtime/tasks/tasks.ts';
import { namesInRoutes } from '../../../proto/schema/notify/route-mistakes.ts';
import { nodeAdvice, spellingAdvice } from '../../../proto/wording/suggest.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';
import type { ServerConnection } from './server-connection.ts';

type Parts = Pick<ServerConnection, 'rpc' | 'acl'> & Pick<LocalParts, 'agentTokens'>;
type UsedName = readonly [key: string, kind: 'node' | 'service' | 'check', name: string];

const timeoutMs = 2_000;
/**
 * Time from the start of the agent to the search. Other hosts that start at the same time have registered by
 * then.
 */
const startDelayMs = 30_000;
/** Maximum number of names that are looked up, because each is a call to a server. */
const namesMax = 200;
const routesKey = 'notify.routes';

/** Returns one warning for each unknown name, or null if no server responds. */
export async function findUnknownNames(
  config: AgentConfig,
  { rpc, acl, agentTokens }: Parts,
): Promise<string[] | null> {
  const warnings: string[] = [];
  const namesNear = async (name: string, fields: NameQuery['fields']) => {
    const query = new URLSearchParams({ near: name });
    for (const field of fields) query.append('field', field);
    return (await rpc.call('GET /v1/lists/names', { param: '', query: `${query}` }, { timeoutMs })).Names;
  };
  try {
    for (const [key, kind, name] of namesUsedBy(config)) {
      const access = config.server ? undefined : await acl?.accessOf(agentTokens?.current().agent ?? '');
      if (kind !== 'check' && access?.allows(`${kind}:read`, name) === false) {
        // The agent cannot tell whether this name exists. Only the status page needs the right to read it.
        if (key === 'status_page')
          warnings.push(
            `${key}: the agent may not read the ${kind} "${name}": give acl.tokens.agent ${kind}:read for it`,
          );
        continue;
      }
      const names = await namesNear(name, fieldsOf(key, kind));
      if (names.includes(name)) continue;
      const isNode = kind === 'service' && (await namesNear(name, ['Node'])).includes(name);
      const advice = isNode ? nodeAdvice(name) : spellingAdvice(name, names);
      warnings.push(`${key}: there is no ${kind} "${name}": ${advice}`);
    }
    // A receiver that was renamed in the file may have been the only one of an applied target.
    if (config.server && config.notify)
      warnings.push(
        ...((await rpc.call('GET /v1/notify/status', { param: '', query: '' }, { timeoutMs })).Unnotified ??
          []),
      );
  } catch (error) {
    if (isExpected(error)) return null;
    throw error;
  }
  return warnings;
}

/**
 * Returns the fields of the catalog in which a name may occur. Only a route can also name a service by its
 * id.
 */
function fieldsOf(key: string, kind: UsedName[1]): NameQuery['fields'] {
  if (kind === 'node') return ['Node'];
  if (kind === 'check') return ['CheckID', 'Name'];
  return key === routesKey ? ['ServiceName', 'ServiceID'] : ['ServiceName'];
}

/**
 * Logs a warning for each node or service that the configuration names but that the cluster does not have.
 * The search runs in the background after the agent has started, and is repeated every 30 s until a server
 * has answered.
 */
export function startNameSearch({ current, host, logger, running }: AgentContext, parts: Parts): void {
  if (namesUsedBy(current.config).length === 0) return;
  const search = async () => {
    const warnings = await findUnknownNames(current.config, parts);
    for (const warning of warnings ?? []) logger.warn(warning);
    return warnings !== null;
  };
  running.onStop(
    startTask((signal) => retryUntilDone({ clock: host.clock, signal, intervalMs: startDelayMs }, search)),
  );
}

function namesUsedBy(config: AgentConfig): UsedName[] {
  const { statusPage, checks, services, nodeMeta, nodeName } = config;
  const used: UsedName[] = [];
  for (const { kind, subject } of statusPage?.groups.flatMap((group) => group.services) ?? [])
    used.push(['status_page', kind, subject]);
  const allChecks = [...checks, ...services.flatMap((service) => service.checks)];
  for (const { dependsOn = [] } of allChecks) {
    for (const { node, service } of dependsOn)
      used.push(['depends_on', 'node', node], ['depends_on', 'service', service]);
  }
  for (const name of (nodeMeta.depends_on ?? '').split(','))
    used.push(['node_meta.depends_on', 'node', name.trim()]);
  // Only servers use routes, and only they may read all names.
  for (const [kind, name] of namesInRoutes((config.server && config.notify?.routes) || []))
    used.push([routesKey, kind, name]);
  // The agent's own names are left out, because right after a reload the servers may not have them yet.
  const own = {
    node: [nodeName],
    service: services.map(({ name }) => name),
    check: allChecks.flatMap(({ id, name }) => [id, name]),
  };
  const isOwn = ([, kind, name]: UsedName) => own[kind].includes(name);
  const others = used.filter((each) => each[2] !== '' && !isOwn(each));
  return [...new Map(others.map((each) => [JSON.stringify(each), each])).values()].slice(0, namesMax);
}
