import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';

let sequence = 0;

/** The parameters of `cron.ping`. By default, a new report of a success that has just reached an agent. */
export function cronReport(secret: string, more: Partial<ParamsOf<'cron.ping'>> = {}): ParamsOf<'cron.ping'> {
  sequence += 1;
  const report = { secret, signal: 'success', body: '', runId: '', isPost: true } as const;
  return { ...report, sender: 'agent-1', sequence, ageMs: 0, isDelayed: false, ...more };
}
