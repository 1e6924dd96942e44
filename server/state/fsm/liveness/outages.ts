/**
 * The state machine's table for outages, in which a large share of the nodes in a datacenter or with a
 * service tag fails at once. `server/notify/decide/incidents/outage-guard.ts` detects them.
 */
import * as z from 'zod';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { moveTimes } from '../move-times.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { commandList, count, defineTable } from '../table.ts';

/**
 * The set of nodes that an outage affects: `datacenter NAME`, `tag NAME`, `remote hosts`, `targets` (hosts
 * and URLs without an agent) or `cron jobs`.
 */
export type OutageScope = string;

const outage = z.object({
  scope: z.string(),
  /** When the outage was detected, in Unix milliseconds. */
  startWallMs: z.number(),
  /**
   * Failures after this time belong to this outage. It is the time of the detection minus the setting
   * `withinMs`.
   */
  sinceWallMs: z.number(),
  /** Offset of the `outage.started` event. */
  offset: count,
  /** Number of failing nodes when the outage was detected, out of `total` nodes in its scope. */
  failing: count,
  total: count,
});
export type Outage = Readonly<z.infer<typeof outage>>;

export interface OutagesState {
  /** The ongoing outages, by scope. */
  readonly outages: Map<OutageScope, Outage>;
}

const outageEndBody = z.object({ scope: shortenedText, failing: count, total: count });
const outageBeginBody = outageEndBody.extend({ members: commandList(boundedName), withinMs: z.number() });

export const outagesTable = defineTable({
  name: 'outages',
  empty: (): OutagesState => ({ outages: new Map() }),
  records: {
    outage: {
      schema: outage,
      save: ({ outages }) => outages.values(),
      load: ({ outages }, row) => outages.set(row.scope, row),
    },
  },
  restore: null,
  onClockStep: ({ outages }, { stepOf }) =>
    moveTimes(outages, stepOf, { startWallMs: true, sinceWallMs: true }),
  commands: {
    'outage.begin': { schema: outageBeginBody, apply: applyOutageBegin },
    'outage.end': { schema: outageEndBody, apply: applyOutageEnd },
  },
});

/** Maximum number of simultaneous outages. A further outage is recorded only after another has ended. */
export const outagesMax = 10;

/** Records the start of an outage. `members` lists the nodes that failed within `withinMs`. */
function applyOutageBegin(change: Change<OutagesState>, body: z.infer<typeof outageBeginBody>): ApplyResult {
  const { outages } = change.state;
  const { scope, failing, total, members, withinMs } = body;
  if (outages.has(scope) || outages.size >= outagesMax) return unchanged;
  const startWallMs = change.wallMs;
  const offset = change.emit({
    Kind: 'outage.started',
    To: 'outage',
    Output: `${scope}: ${failing} of ${total} nodes went down or got a critical check within ${Math.round(withinMs / 1_000)} s`,
    Evidence: { Scope: scope, Failing: failing, Total: total, Members: [...members] },
  });
  outages.set(scope, { scope, startWallMs, sinceWallMs: startWallMs - withinMs, offset, failing, total });
  return {};
}

function applyOutageEnd(
  change: Change<OutagesState>,
  { scope, failing, total }: z.infer<typeof outageEndBody>,
): ApplyResult {
  const { outages } = change.state;
  const outage = outages.get(scope);
  if (outage === undefined) return unchanged;
  outages.delete(scope);
  change.emit({
    Kind: 'outage.ended',
    From: 'outage',
    Output: `${scope}: ${failing} of ${total} nodes are still down or have a critical check`,
    Evidence: { Scope: scope, Failing: failing, Total: total },
    Ref: outage.offset,
  });
  return {};
}
