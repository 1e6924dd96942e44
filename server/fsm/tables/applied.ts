/** What `rollcall apply` has stored, the agents that check each target, and the last report of each cron job. */

import { z } from 'zod';
import { appliedKinds } from '../../../proto/schema/constants.ts';
import type { AppliedKind } from '../../../proto/schema/definitions/applied.ts';
import { type AppliedState, appliedRow, cronRun, setAgents, setCronRun } from '../applied-state.ts';
import {
  applyCronDeadlines,
  applyCronPing,
  applyDefinitions,
  applyMaintenance,
  applyTargetAgents,
  applyTargetStatuses,
} from '../commands/applied.ts';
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
  /** The definitions of the snapshot replace the current ones, as their nodes do in the catalog. */
  restore({ state, index }, saved) {
    // An agent of this cluster may have the name of a saved target.
    const hasNode = (kind: AppliedKind, name: string) =>
      kind === 'fleet_checks' || state.catalog.node(name)?.appliedAs === kind;
    for (const kind of appliedKinds) {
      const rows = [...saved.applied[kind].values()].filter(({ name }) => hasNode(kind, name));
      state.applied[kind] = new Map(rows.map((row) => [row.name, { ...row, revision: index }]));
    }
    if (state.appliedIndex > 0 || appliedKinds.some((kind) => state.applied[kind].size > 0)) {
      state.appliedIndex = index;
    }
    for (const target of [...state.targetAgents.keys()]) {
      if (!state.applied.targets.has(target)) setAgents(state, target, []);
    }
    for (const name of [...state.cronRuns.keys()]) setCronRun(state, name, null);
    // The snapshot lacks the runs since then, so its deadlines would make every job late.
    for (const run of saved.cronRuns.values()) {
      if (hasNode('cron_jobs', run.name))
        setCronRun(state, run.name, { ...run, dueMs: null, startedMs: null });
    }
  },
  commands: {
    'applied.put': { level: 1, version: 1, apply: applyDefinitions },
    'applied.maintenance': { level: 1, version: 1, apply: applyMaintenance },
    'targets.assign': { level: 1, version: 1, apply: applyTargetAgents },
    'targets.status': { level: 1, version: 1, apply: applyTargetStatuses },
    'cron.ping': { level: 1, version: 1, apply: applyCronPing },
    'cron.deadlines': { level: 1, version: 1, apply: applyCronDeadlines },
  },
});
