/**
 * The part of the step to level 9 that lets a time without a zone follow the cluster. Release 2.0 adds the zone
 * of the cluster to each time that it stores, and reads an older time without a zone as UTC. It also lets a
 * run move a cron job away from its stored zone. All of these times stay where they are.
 */
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { type AppliedState, storedPage } from '../fsm/applied/state.ts';
import {
  fieldOf,
  keptZoneKey,
  mapScheduled,
  storesUnwrittenZones,
  timeOf,
  writtenZoneOf,
} from '../fsm/applied/zones.ts';
import { type StepPart, was } from './step.ts';

export const zones: StepPart = {
  formerRules: [was(storesUnwrittenZones, () => false)],
  migrate(state) {
    writeMovedZones(state);
    const kept = new Set<string>();
    const keep = (owner: string, entry: unknown) => {
      if (timeOf(entry) === '') return entry;
      const zoned = { ...Object(entry), [fieldOf(entry, 'timezone')[0]]: writtenZoneOf(entry) ?? 'UTC' };
      kept.add(keptZoneKey(owner, zoned));
      return zoned;
    };
    for (const kind of definitionKinds) {
      for (const [name, row] of state.applied[kind]) {
        if (!/cron/i.test(row.source)) continue;
        const keepAll = (entries: unknown[]) => entries.map((entry) => keep(`${kind} ${name}`, entry));
        const source = JSON.stringify(mapScheduled(JSON.parse(row.source), keepAll));
        if (source !== row.source) state.applied[kind].set(name, { ...row, source });
      }
    }
    const notify: { routes?: unknown[] } = JSON.parse(state.appliedNotify || '{}');
    const routes = notify.routes?.map((route) => keep('routes', route));
    if (routes !== undefined) state.appliedNotify = JSON.stringify({ ...notify, routes });
    const page = storedPage(state);
    if (page.timezone !== undefined) kept.add(keptZoneKey('status_page', page));
    state.keptZones = kept;
  },
};

/**
 * Writes the zone in which a moved job is expected into its definition. A file with another zone then differs
 * from it, and applying that file moves the job.
 */
function writeMovedZones({ applied, cronRuns }: AppliedState): void {
  for (const [name, run] of cronRuns) {
    if (run.timezone === undefined) continue;
    const row = applied.cron_jobs.get(name)!;
    const job: object = JSON.parse(row.source);
    if (timeOf(job) !== '' && run.timezone.insteadOf === (writtenZoneOf(job) ?? 'UTC')) {
      const source = JSON.stringify({ ...job, [fieldOf(job, 'timezone')[0]]: run.timezone.name });
      applied.cron_jobs.set(name, { ...row, source });
    }
    cronRuns.set(name, { ...run, timezone: { ...run.timezone, insteadOf: '' } });
  }
}
