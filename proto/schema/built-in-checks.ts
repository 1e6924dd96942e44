/**
 * The checks that rollcall writes itself. Their ids are reserved, because notifications, DNS and the web page give them a meaning: a
 * registered check `_node_maintenance` would stop the notifications of its whole host.
 */
import type { OwnCheck } from './catalog.ts';
import { consulServiceName, nodeMaintenance, serfHealth, serviceMaintenancePrefix } from './constants.ts';

export interface BuiltInCheck extends Pick<OwnCheck, 'id' | 'name' | 'notes' | 'type'> {
  /** `agent`: that of the node, in its journal. `catalog`: an API client with `node:write`, as Consul's catalog API allows. */
  readonly writers: ReadonlyArray<'agent' | 'leader' | 'catalog'>;
}

/** All ids with this prefix are reserved, also for later versions. */
export const agentPrefix = '_agent_';

export const builtInChecks = {
  serfHealth: {
    id: serfHealth,
    name: 'Serf Health Status',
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
  /** The id of the service follows this id. */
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
      'Critical while the configuration files have errors. The agent continues with the last valid configuration.',
    type: 'config',
    writers: ['agent'],
  },
  data: {
    id: '_agent_data',
    name: 'Agent data',
    notes:
      'Warning for an hour after the agent found a damaged file in data_dir, or the servers refused one of its changes.',
    type: '',
    writers: ['agent'],
  },
  disagreement: {
    id: '_agent_disagreement',
    name: 'Agents disagree',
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
  nameConflict: {
    id: '_agent_name_conflict',
    name: 'Agent name conflict',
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
    name: 'Agent stalled',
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

/** Only the leader knows when these checks end, so anti-entropy leaves them alone. */
export function isLivenessCheckId(id: string): boolean {
  return id === serfHealth || id === builtInChecks.reachability.id || id === builtInChecks.rateLimit.id;
}

export function isMaintenanceId(id: string): boolean {
  return id === nodeMaintenance || id.startsWith(serviceMaintenancePrefix);
}

/** No definition in a file or in the agent API may have such an id. */
export function isReservedCheckId(id: string): boolean {
  return id === serfHealth || id.startsWith(agentPrefix) || isMaintenanceId(id);
}

/** The service of a server, which changes of the Raft configuration write. */
export function isReservedServiceId(id: string): boolean {
  return id === consulServiceName;
}

/** The error message for a reserved id. */
export function reservedIdText(kind: 'check' | 'service', id: string): string {
  const advice = isMaintenanceId(id) ? ': use `rollcall maint` to change maintenance mode' : '';
  return `the ${kind} id "${id}" is reserved for a built-in ${kind}${advice}`;
}

/** True for all ids that are not reserved. */
export function mayWriteCheckId(writer: Writer, id: string): boolean {
  if (!isReservedCheckId(id)) return true;
  const listedId = id.startsWith(serviceMaintenancePrefix) ? serviceMaintenancePrefix : id;
  const all: readonly BuiltInCheck[] = Object.values(builtInChecks);
  return all.some((check) => check.id === listedId && check.writers.includes(writer));
}

/** Why `writer` may not write this row; null if it may. */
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
  // A passing one would stop notifications while everything looks healthy.
  if (isMaintenanceId(id) && status !== 'critical')
    return `the reserved check "${id}" needs the Status "critical"`;
  return null;
}
