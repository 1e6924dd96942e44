/**
 * Notices when a remote agent has not run: its process was stopped or blocked, or its host was suspended. A
 * remote agent has no second thread that would answer for it meanwhile, so each of these is an absence.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';

export interface PausePorts {
  readonly clock: Clock;
  /** See `AgentHost.suspendedMs`. */
  suspendedMs(): number;
  /** Called after a pause of `pauseMs`, of which the monotonic clock has left out `suspendedMs`. */
  onPause(pauseMs: number, suspendedMs: number): void;
}

const intervalMs = 1_000;

/**
 * Returns a function that looks for a pause at once, so that a report can include a pause that has only just
 * ended.
 */
export function monitorPauses({ clock, suspendedMs, onPause }: PausePorts, signal: AbortSignal): () => void {
  let last = { ms: clock.nowMs(), suspendedMs: suspendedMs() };
  const look = () => {
    const before = last;
    last = { ms: clock.nowMs(), suspendedMs: suspendedMs() };
    const leftOutMs = last.suspendedMs - before.suspendedMs;
    const pauseMs = Math.max(0, last.ms - before.ms - intervalMs) + leftOutMs;
    if (pauseMs >= intervalMs) onPause(pauseMs, leftOutMs);
  };
  void every({ clock, signal, intervalMs }, look);
  return look;
}
