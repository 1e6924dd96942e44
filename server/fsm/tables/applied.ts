/** What `rollcall apply` has stored, the agents that check each target, and the last report of each cron job. */

import { z } from 'zod';
import { appliedKinds } from '../../../proto/schema/constants.ts';
import { type AppliedState, appliedRow, cronRun, setAgents, setCronRun } from '../applied-state.ts';
import {
  applyCronDeadlines,
  applyCronPing,
  applyDefinitions,
  applyMaintenance,
  applyTargetAgents,
  applyTargetStatuses,
} from '../commands/applied.ts';
import { restoreApplied } from '../commands/applied-restore.ts';
import { count, defineTable } from '../table.ts';

export const appliedTable = defineTable({
  name: 'applied',
  empty: (): AppliedState => ({
    applied: { fleet_checks: new Map(), targets: new Map(), cron_jobs: new Map() },
    appliedIndex: 0,
    targetAgents: new Map(),
    agentTargets: new Map(),
    cronRuns: new Map(),
    cronSecrets: new Map(),
  }),
  records: {
    applied: {
      schema: appliedRow,
      save: ({ applied }) => appliedKinds.flatMap((kind) => [...applied[kind].values()]),
      load: ({ applied }, row) => applied[row.kind].set(row.name, row),
    },
    appliedIndex: {
      schema: count,
      save: ({ appliedIndex }) => (appliedIndex === 0 ? [] : [appliedIndex]),
      load(state, index) {
        state.appliedIndex = index;
      },
      isRestored: false,
    },
    targetAgents: {
      schema: z.tuple([z.string(), z.array(z.string()).readonly()]),
      save: ({ targetAgents }) => targetAgents,
      load: (state, [target, agents]) => setAgents(state, target, agents),
      isRestored: false,
    },
    cronRun: {
      schema: cronRun,
      save: ({ cronRuns }) => cronRuns.values(),
      load: (state, row) => setCronRun(state, row.name, row),
    },
  },
  restore: restoreApplied,
  commands: {
    'applied.put': { level: 1, version: 1, apply: applyDefinitions },
    'applied.maintenance': { level: 1, version: 1, apply: applyMaintenance },
    'targets.assign': { level: 1, version: 1, apply: applyTargetAgents },
    'targets.status': { level: 1, version: 1, apply: applyTargetStatuses },
    'cron.ping': { level: 1, version: 1, apply: applyCronPing },
    'cron.deadlines': { level: 1, version: 1, apply: applyCronDeadlines },
  },
});
