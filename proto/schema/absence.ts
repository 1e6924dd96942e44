/**
 * Why a host was gone. The agent of the host works this out from the record of its own runs, and the leader
 * writes it into the `Evidence` of `node.recovered`, and of `node.joined` for a known host. This file does
 * not import zod, so client agents may load it.
 */

export const absenceReasons = [
  /** The host has booted, and the agent had not stopped in order: a power cut or a kernel crash. */
  'host_crashed',
  /** The host has booted after an orderly stop of the agent. */
  'host_rebooted',
  /** The host has not booted, and the agent had not stopped in order. */
  'agent_killed',
  /** The host has not booted, and the agent had stopped in order. */
  'agent_restarted',
  /** The process of the agent existed, but did not run. */
  'paused',
  /** The agent ran all the time, so the network was at fault. A paused virtual machine looks the same. */
  'unreachable',
] as const;
export type AbsenceReason = (typeof absenceReasons)[number];

/** How often an agent saves that it still runs. A crash is dated by the last save. */
export const runSaveIntervalMs = 5_000;

/** What the service manager knows about a process of the agent that was killed. */
export interface ProcessKill {
  /** The name of the signal, such as `SIGKILL`. */
  readonly signal: string;
  /** True if the process was killed because memory ran out. */
  readonly outOfMemory: boolean;
}

/**
 * Whether an agent knows exactly when an absence with this reason began. It saves the time of an orderly stop,
 * and measures a pause.
 */
export function isStartMeasured(reason: AbsenceReason | null | undefined): boolean {
  return reason === 'agent_restarted' || reason === 'host_rebooted' || reason === 'paused';
}
