/** The series of single checks. An agent has them for its own checks, and the leader also for those of targets. */
import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { checkStatuses } from '../../../../proto/schema/constants.ts';
import type { MeasuredCheck } from '../../../../proto/schema/rpc/catalog.ts';
import { gauge, type Metric, type MetricValue, stateSet } from './metric.ts';

export function* checkMetrics(checks: readonly MeasuredCheck[]): Work<Metric[]> {
  const statuses: MetricValue[] = [];
  const durations: MetricValue[] = [];
  const measured: MetricValue[] = [];
  yield* forEachSliced(checks, ({ node, check, service, status, durationMs, values = [] }) => {
    const labels = { node, check, service };
    statuses.push(...stateSet(labels, 'status', checkStatuses, status));
    if (durationMs !== undefined) durations.push({ labels, value: durationMs / 1_000 });
    for (const [name, unit, value] of values)
      measured.push({ labels: { node, check, service, name, unit }, value });
  });
  return [
    gauge(
      'rollcall_check_status',
      'Status of a check, with one series for each check and status. The value is 1 for the current status, and otherwise 0.',
      statuses,
    ),
    gauge('rollcall_check_duration_seconds', 'Time that the newest run of a check took.', durations),
    gauge('rollcall_check_value', 'Values that the newest run of a check has measured.', measured),
  ];
}
