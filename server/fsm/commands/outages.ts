/** Outages of a large share of a datacenter or tag, as `server/notify/suppression/outage-guard.ts` detects them. */
import { outagesMax } from '../../notify/suppression/outage-guard.ts';
import type { Body, Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';

export function applyOutageBegin(change: Change, body: Body<'outage.begin'>): ApplyResult {
  const { outages } = change.state;
  const { scope, failing, total, members, withinMs } = body;
  if (outages.has(scope) || outages.size >= outagesMax) return {};
  const startMs = change.timeMs;
  const offset = change.emit({
    Kind: 'outage.started',
    To: 'outage',
    Output: `${scope}: ${failing} of ${total} nodes have failed within ${Math.round(withinMs / 1_000)} s`,
    Evidence: { Scope: scope, Failing: failing, Total: total, Members: members },
  });
  outages.set(scope, { scope, startMs, sinceMs: startMs - withinMs, offset, failing, total });
  return {};
}

export function applyOutageEnd(change: Change, { scope, failing, total }: Body<'outage.end'>): ApplyResult {
  const { outages } = change.state;
  const outage = outages.get(scope);
  if (outage === undefined) return {};
  outages.delete(scope);
  change.emit({
    Kind: 'outage.ended',
    From: 'outage',
    Output: `${scope}: ${failing} of ${total} nodes still fail`,
    Evidence: { Scope: scope, Failing: failing, Total: total },
    Ref: outage.offset,
  });
  return {};
}
