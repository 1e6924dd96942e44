/** Takes the figures for the web page and for Prometheus from the newest run of a check. */
import { measuredValues } from '../../checks/measured-values.ts';
import type { CheckView, RunReport } from '../../checks/reports.ts';
import { dayMs } from '../../checks/types/certificate-expiry.ts';
import { requestTypes } from '../../proto/schema/check-type-table.ts';
import { measuredValuesMax, unixMsMax } from '../../proto/schema/limits.ts';
import type { Measurement, NewestResult } from '../../proto/schema/rpc/agents.ts';

type Figures = Omit<NewestResult, 'id' | 'status' | 'output' | 'atWallMs'>;

/** `view` is undefined for a check without runs of its own, such as one failing file system of a pattern. */
export function figuresOf(view: CheckView | undefined): Figures {
  // The last run of a stale check can be hours old.
  const isCurrent = view !== undefined && view.status !== 'stale';
  return {
    intervalMs: view === undefined ? null : intervalOf(view),
    responseMs: isCurrent ? responseMsOf({ ...view, result: view.lastResult }) : null,
    certificateEndWallMs: isCurrent ? certificateEndOf(view) : null,
    usedPercent: isCurrent ? usageOf(view) : null,
    ...(isCurrent && view.lastResult?.phasesMs && { phasesMs: view.lastResult.phasesMs }),
  };
}

/** Returns what the newest run has measured, unless the check is stale or has not run since the agent's start. */
export function measurementOf(view: CheckView | undefined): Measurement | undefined {
  if (!view?.lastResult || view.durationMs === null || view.status === 'stale') return undefined;
  const values = measuredValues(view.lastResult, view.resultWallMs ?? 0)
    .filter(({ value }) => Number.isFinite(value))
    .slice(0, measuredValuesMax)
    .map(({ name, unit, value }) => [name, unit, value] as const);
  return { durationMs: view.durationMs, values };
}

function intervalOf({ definition, failures }: CheckView): number | null {
  const hasOtherInterval =
    failures > 0 && (definition.retryIntervalMs ?? definition.recoveryIntervalMs) !== null;
  return hasOtherInterval ? null : definition.intervalMs || null;
}

/** Whether a run has failed, so that its duration says nothing about the speed of what it checks. */
export function hasFailed({ status, cannotCheck }: RunReport['result']): boolean {
  return status === 'critical' || cannotCheck === true;
}

/** Returns the response time of a run in milliseconds, or null if the run has failed or was no request. */
export function responseMsOf({
  definition: { spec },
  result,
  durationMs,
}: Pick<CheckView, 'definition' | 'durationMs'> & { result: CheckView['lastResult'] }): number | null {
  if (!result || hasFailed(result)) return null;
  if (spec.type === 'icmp') return result.metrics?.[0]?.value ?? null;
  const latencyMs = result.details?.latencyMs;
  if (typeof latencyMs === 'number') return latencyMs;
  return requestTypes.includes(spec.type) ? durationMs : null;
}

function certificateEndOf({ definition: { spec }, lastResult, resultWallMs }: CheckView): number | null {
  const days = spec.type === 'tls' ? lastResult?.metrics?.[0]?.value : undefined;
  const endWallMs =
    days === undefined ? lastResult?.certificateEndWallMs : (resultWallMs ?? 0) + days * dayMs;
  // A device can present any date, and one invalid time would make the server refuse all results.
  return endWallMs !== undefined && endWallMs > 0 ? Math.min(unixMsMax, Math.round(endWallMs)) : null;
}

function usageOf({ definition: { spec }, lastResult }: CheckView): number | null {
  if (spec.type !== 'disk' && spec.type !== 'memory') return null;
  const shares =
    lastResult?.metrics?.filter(({ unit, value }) => unit === '%' && Number.isFinite(value)) ?? [];
  return shares.length === 0 ? null : Math.max(...shares.map(({ value }) => value));
}
