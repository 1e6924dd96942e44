/**
 * The checks that rollcall writes itself. Their IDs are reserved, because notifications, DNS and the web page
 * treat them specially. For example, if a user could register a check `_node_maintenance`, it would suppress
 * the notifications of the whole host.
 */

import { serfHealthName } from '../wording/plain-words.ts';
import type { OwnCheck } from './catalog.ts';
import { consulServiceName, nodeMaintenance, serfHealth, serviceMaintenancePrefix } from './constants.ts';

export interface BuiltInCheck extends Pick<OwnCheck, 'id' | 'name' | 'notes' | 'type'> {
  /**
   * Who may write this check. `agent` is the node's own agent, when it syncs its checks to the catalog.
   * `catalog` is an API client with `node:write`, as Consul's catalog API allows.
   */
  readonly writers: ReadonlyArray<'agent' | 'leader' | 'catalog'>;
}

/**
 * Prefix of reserved check IDs. Every ID with this prefix is reserved, so that later versions can add
 * built-in checks.
 */
export const agentPrefix = '_agent_';

/**
 * Each `name` says what is checked and not what is wrong, because titles continue it with "has a warning" or
 * "has recovered".
 */
export const builtInChecks = {
  serfHealth: {
    id: serfHealth,
    name: serfHealthName,
    notes: '',
    type: '',
    writers: ['leader', 'catalog'],
  },
  nodeMaintenance: {
    id: nodeMaintenance,
    name: 'Node Maintenance Mode',
    notes:
      'Maintenance mode is enabled for this node, but no reason was provided. This is a default message.',
    type: 'maintenance',
    writers: ['agent', 'catalog'],
  },
  /** Maintenance mode of one service. The full check ID is this prefix followed by the service ID. */
  serviceMaintenance: {
    id: serviceMaintenancePrefix,
    name: 'Service Maintenance Mode',
    notes:
      'Maintenance mode is enabled for this service, but no reason was provided. This is a default message.',
    type: 'maintenance',
    writers: ['agent', 'catalog'],
  },
  certificate: {
    id: '_agent_certificate',
    name: 'Agent certificate',
    notes:
      'The certificate of an enrolled host cannot be renewed. Warning after half of its lifetime, critical in the last tenth.',
    type: '',
    writers: ['agent'],
  },
  config: {
    id: '_agent_config',
    name: 'Agent configuration',
    notes:
      'Warning while the configuration files have errors, or a watch fails. Critical while the agent is open to strangers. The agent keeps running its checks.',
    type: 'config',
    writers: ['agent'],
  },
  data: {
    id: '_agent_data',
    name: 'Agent data',
    notes:
      'Warning for an hour after the agent found a damaged file in data_dir, its journal overflowed, or the servers refused one of its changes.',
    type: '',
    writers: ['agent'],
  },
  disagreement: {
    id: '_agent_disagreement',
    name: 'Agreement of agents',
    notes:
      'Half of the agents that check this target see a failure. Its status stays as it is until most of them agree.',
    type: '',
    writers: ['leader'],
  },
  disk: {
    id: '_agent_disk',
    name: 'Agent disk',
    notes:
      'Critical while the agent cannot write to data_dir. It continues in memory, and a restart loses the changes since then.',
    type: 'disk',
    writers: ['agent'],
  },
  index: {
    id: '_agent_index',
    name: 'Agent index',
    notes:
      'The data directory of this agent is from another cluster, or somebody sends false requests with its token.',
    type: '',
    writers: ['leader'],
  },
  nameConflict: {
    id: '_agent_name_conflict',
    name: 'Agent name uniqueness',
    notes: 'Another agent uses this node name. Passes 10 minutes after its last attempt.',
    type: '',
    writers: ['agent'],
  },
  rateLimit: {
    id: '_agent_rate_limit',
    name: 'Rate limit',
    notes:
      'The servers delay or refuse writes for this node, because there are too many. Ends a minute after the last one.',
    type: '',
    writers: ['leader'],
  },
  serviceRefused: {
    id: '_agent_service_refused',
    name: 'Service registration',
    notes:
      'The agent has a service that its host may not register. See `rollcall allowed-services list` on a server.',
    type: '',
    writers: ['leader'],
  },
  sizeLimit: {
    id: '_agent_size_limit',
    name: 'Size limit',
    notes: 'This node has more services and checks, or larger ones, than the servers store for one node.',
    type: '',
    writers: ['leader'],
  },
  reachability: {
    id: '_agent_reachability',
    name: 'Agent reachability',
    notes:
      'Some members cannot reach the gossip port of this host. Check the firewalls and routes between them. Its services stay in DNS.',
    type: '',
    writers: ['leader'],
  },
  stalled: {
    id: '_agent_stalled',
    name: 'Agent responsiveness',
    notes:
      'Critical while the main thread of the agent is blocked and runs no checks, and for a minute after that.',
    type: '',
    writers: ['agent', 'leader'],
  },
  sync: {
    id: '_agent_sync',
    name: 'Agent sync',
    notes:
      'Usual causes: the RPC port of the servers is blocked, or they reject the certificate or token of the agent.',
    type: 'sync',
    writers: ['leader'],
  },
} as const satisfies Record<string, BuiltInCheck>;

type Writer = BuiltInCheck['writers'][number];

/** The row of a built-in check of a node. */
export function builtInRow(
  { id, name, notes, type }: BuiltInCheck,
  status: OwnCheck['status'],
  output: string,
): OwnCheck {
  return { id, name, notes, status, output, serviceId: '', type, definition: {} };
}

/**
 * Whether this is a built-in check that the leader maintains from its own observations. Anti-entropy must not
 * remove or change these checks, because the node's agent cannot know when their cause has ended.
 */
export function isLivenessCheckId(id: string): boolean {
  return id === serfHealth || id === builtInChecks.reachability.id || id === builtInChecks.rateLimit.id;
}

export function isMaintenanceId(id: string): boolean {
  return id === nodeMaintenance || id.startsWith(serviceMaintenancePrefix);
}

/**
 * Whether the ID is reserved for a built-in check. Check definitions in files or in the agent API may not use
 * such an ID.
 */
export function isReservedCheckId(id: string): boolean {
  return id === serfHealth || id.startsWith(agentPrefix) || isMaintenanceId(id);
}

/**
 * Whether this is the ID of the `consul` service, which represents a server. Only changes of the Raft
 * configuration write that service.
 */
export function isReservedServiceId(id: string): boolean {
  return id === consulServiceName;
}

/** The error message for a reserved id. */
export function reservedIdText(kind: 'check' | 'service', id: string): string {
  const advice = isMaintenanceId(id) ? ': use `rollcall maint` to change maintenance mode' : '';
  return `the ${kind} id "${id}" is reserved for a built-in ${kind}${advice}`;
}

/** Whether `writer` may write the check with this ID. Every writer may use IDs that are not reserved. */
export function mayWriteCheckId(writer: Writer, id: string): boolean {
  if (!isReservedCheckId(id)) return true;
  const listedId = id.startsWith(serviceMaintenancePrefix) ? serviceMaintenancePrefix : id;
  const all: readonly BuiltInCheck[] = Object.values(builtInChecks);
  return all.some((check) => check.id === listedId && check.writers.includes(writer));
}

/** Returns the reason why `writer` may not write this check row, or null if the write is allowed. */
export function checkRowError(
  writer: Writer,
  { id, type, serviceId, status }: Readonly<Record<'id' | 'type' | 'serviceId' | 'status', string>>,
): string | null {
  if (type === 'maintenance' && !isMaintenanceId(id))
    return `check "${id}": the Type "maintenance" is reserved`;
  if (!isReservedCheckId(id)) return null;
  if (!mayWriteCheckId(writer, id)) return reservedIdText('check', id);
  const owner = id.startsWith(serviceMaintenancePrefix) ? id.slice(serviceMaintenancePrefix.length) : '';
  if (serviceId !== owner) return `the reserved check "${id}" needs the ServiceID "${owner}"`;
  // Refuse a maintenance check that is not critical. Such a check would suppress notifications while the node
  // or service looks healthy.
  if (isMaintenanceId(id) && status !== 'critical')
    return `the reserved check "${id}" needs the Status "critical"`;
  return null;
}

/**
 * Whether a check reports a second agent with its node's name. In an enrolled cluster, a conflict that only
 * gossip reports does not count.
 */
export function isAboutSecondAgent(id: string, labels: Readonly<Record<string, string>>): boolean {
  return id === builtInChecks.nameConflict.id && labels.source !== 'gossip';
}
