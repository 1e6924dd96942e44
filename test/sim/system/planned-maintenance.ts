import type { SilenceDraft } from '../../../proto/schema/rpc/silences.ts';
import { callLeader } from './applying.ts';
import { minuteMs } from './clock-scenario.ts';
import { silenceOf, started } from './planned-work.ts';

export async function startedForPlans(files: Record<string, object> = {}) {
  const context = await started(files);
  const { system, clock } = context;
  const sinceWallMs = clock.wallMs();
  const plan = (node: string, more: Partial<SilenceDraft> = {}, announcement = '') =>
    callLeader(system, 'silence.put', {
      ...silenceOf(node.replace(/\W/g, '_'), { node }, { durationMs: minuteMs, ...more }),
      isMaintenance: true,
      announcement,
    });
  /** Returns the down time and the maintenance of each node and service, in tens of seconds. */
  const recorded = async () => {
    const { rows } = await callLeader(system, 'availability.report', {
      ...{ kind: '', site: '', names: [], text: '', offset: 0, limit: null },
      ...{ sinceWallMs, untilWallMs: null, dayStartsWallMs: [], withIncidents: false },
    });
    const tens = (ms: number) => Math.round(ms / 10_000);
    return Object.fromEntries(
      rows.map(({ name, figures }) => [
        name,
        { down: tens(figures.downMs), maintenance: tens(figures.maintenanceMs) },
      ]),
    );
  };
  return { ...context, plan, recorded };
}
