/**
 * For how long each silent remote host has been silent. The leader counts in memory, and saves the count here
 * from time to time, so that the next leader goes on counting. Otherwise frequent elections or restarts would
 * hide a dead host. Hosts that answer have no entry.
 */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { commandList, count, defineTable, sortedEntries } from '../table.ts';

export interface LostContactState {
  /** Milliseconds by node name. Time without a leader is not included. */
  readonly remoteSilentMs: Map<string, number>;
}

/** A `silentMs` of 0 says that a server has heard the host. */
const body = z.object({ hosts: commandList(z.object({ node: boundedName, life: count, silentMs: count })) });

const endingKinds: ReadonlySet<string> = new Set(['node.failed', 'node.left', 'node.reaped']);

export const lostContactTable = defineTable({
  name: 'remoteSilences',
  empty: (): LostContactState => ({ remoteSilentMs: new Map() }),
  records: {
    remoteSilence: {
      schema: z.tuple([z.string(), count]),
      save: ({ remoteSilentMs }) => sortedEntries(remoteSilentMs),
      load: ({ remoteSilentMs }, row) => remoteSilentMs.set(...row),
    },
  },
  restore: null,
  commands: { 'node.silent': { schema: body, apply: applySilent } },
  onEvent: ({ state }: Change<LostContactState>, { Kind, Node }) =>
    endingKinds.has(Kind) && state.remoteSilentMs.delete(Node),
});

function applySilent(
  { state, catalog }: Change<LostContactState>,
  { hosts }: z.infer<typeof body>,
): ApplyResult {
  for (const { node, life, silentMs } of hosts) {
    const row = catalog.node(node);
    if (row?.remote === undefined || row.life !== life || row.state !== 'alive') continue;
    if (silentMs === 0) state.remoteSilentMs.delete(node);
    else state.remoteSilentMs.set(node, silentMs);
  }
  return {};
}
