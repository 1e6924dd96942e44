/**
 * Keeps the instances of a host in DNS while its agent restarts, because the services themselves go on running.
 * The agent announces a stop that may be a restart. Its rows are then kept aside for a short time, and DNS reads
 * them until the agent is back. The catalog, the events and the problems see the stop as they see any other.
 */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { checkRow, nodeRow, serviceRow } from '../../../../proto/schema/catalog.ts';
import { topicOf } from '../../catalog/indexes.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

/** A restart on a busy host takes about 8 s. If the agent has stopped for good, DNS is wrong for this long. */
const restartMsMax = 20_000;

const restart = z.object({
  node: nodeRow,
  services: z.array(serviceRow).readonly(),
  checks: z.array(checkRow).readonly(),
  untilClusterMs: count,
});
export type Restart = z.infer<typeof restart>;

export interface RestartsState {
  /** By node name. */
  readonly agentRestarts: Map<string, Restart>;
}

const body = z.object({ node: boundedName });

export const restartsTable = defineTable({
  name: 'agentRestarts',
  empty: (): RestartsState => ({ agentRestarts: new Map() }),
  records: {
    agentRestart: {
      schema: restart,
      save: ({ agentRestarts }) => agentRestarts.values(),
      load: ({ agentRestarts }, row) => agentRestarts.set(row.node.name, row),
    },
  },
  restore: null,
  commands: {
    'restart.begin': { schema: body, apply: applyBegin },
    'restart.expire': { schema: z.object({}), apply: applyExpire },
  },
});

export function endedRestarts({ agentRestarts }: Readonly<RestartsState>, clusterMs: number): Restart[] {
  return [...agentRestarts.values()].filter(({ untilClusterMs }) => untilClusterMs <= clusterMs);
}

function applyBegin(change: Change<RestartsState>, { node: name }: z.infer<typeof body>): ApplyResult {
  const { state, catalog } = change;
  const [node, services] = [catalog.node(name), catalog.servicesOf(name)];
  if (node?.state !== 'alive' || services.length === 0) return unchanged;
  const before = state.agentRestarts.get(name);
  if (before !== undefined) wakeReaders(change, before);
  const untilClusterMs = Math.ceil(state.clusterMs + restartMsMax);
  state.agentRestarts.set(name, {
    node,
    services: [...services],
    checks: [...catalog.checksOf(name)],
    untilClusterMs,
  });
  return {};
}

function applyExpire(change: Change<RestartsState>, _body: object): ApplyResult {
  for (const ended of endedRestarts(change.state, change.state.clusterMs)) {
    change.state.agentRestarts.delete(ended.node.name);
    wakeReaders(change, ended);
  }
  return {};
}

function wakeReaders({ catalog, index }: Change, { services }: Restart): void {
  for (const name of new Set(services.map((each) => each.name)))
    catalog.indexes.change(topicOf('health', name), index, catalog.lookups.serviceName.nodes(name).size > 0);
}
