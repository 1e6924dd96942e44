/**
 * What `rollcall apply` has stored, the agents that check each target, and the last report of each cron job.
 */

import * as z from 'zod';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import { definitionKinds } from '../../../../proto/schema/constants.ts';
import { findAppliedError } from '../../../../proto/schema/notify/applied.ts';
import { appliedPageSchema } from '../../../../proto/schema/status-page-settings.ts';
import type { Change } from '../change.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import { count, defineTable } from '../table.ts';
import {
  applyMaintenance,
  applySiteClosed,
  applyTargetAgents,
  applyTargetResults,
  applyTargetStarts,
  maintenanceBody,
  siteClosedBody,
  statusKeys,
  targetAgentsBody,
  targetResultsBody,
  targetStartsBody,
} from './commands.ts';
import {
  afterClockStep,
  applyCronDeadlines,
  applyCronPing,
  applyCronRemotePing,
  cronDeadlinesBody,
  cronPingBody,
  cronPingRefusal,
  cronRemotePingBody,
  cronRemotePingRefusal,
} from './cron-commands.ts';
import { applyEdit, applyPause, editBody, pauseBody } from './edit-commands.ts';
import { type PrunedState, stepPruned } from './pruned-table.ts';
import { restoreApplied } from './restore.ts';
import {
  type AppliedState,
  appliedRow,
  cronRun,
  pageReceiver,
  setAgents,
  setCronRun,
  workTopics,
} from './state.ts';
import { applyStore, storeCommandBody } from './store-command.ts';

export const appliedTable = defineTable({
  name: 'applied',
  empty: (): AppliedState => ({
    applied: { fleet_checks: new Map(), targets: new Map(), cron_jobs: new Map() },
    appliedNotify: '',
    pageReceivers: new Map(),
    appliedStatusPage: '',
    statusKeysOfPage: [],
    appliedRevision: 0,
    targetAgents: new Map(),
    agentTargets: new Map(),
    cronRuns: new Map(),
    cronSecrets: new Map(),
  }),
  records: {
    applied: {
      schema: appliedRow,
      save: ({ applied }) => definitionKinds.flatMap((kind) => [...applied[kind].values()]),
      load: ({ applied }, row) => applied[row.kind].set(row.name, row),
    },
    appliedNotify: {
      schema: z.string().refine((source) => findAppliedError(tryParseJson(source)) === null),
      save: ({ appliedNotify }) => (appliedNotify === '' ? [] : [appliedNotify]),
      load(state, source) {
        state.appliedNotify = source;
      },
    },
    pageReceiver: {
      schema: pageReceiver,
      save: ({ pageReceivers }) => pageReceivers.values(),
      load: ({ pageReceivers }, row) => pageReceivers.set(row.name, row),
    },
    appliedStatusPage: {
      schema: z.string().refine((source) => appliedPageSchema.safeParse(tryParseJson(source)).success),
      save: ({ appliedStatusPage }) => (appliedStatusPage === '' ? [] : [appliedStatusPage]),
      load(state, source) {
        state.appliedStatusPage = source;
      },
    },
    statusKeysOfPage: {
      schema: statusKeys,
      save: ({ statusKeysOfPage }) => (statusKeysOfPage.length === 0 ? [] : [statusKeysOfPage]),
      load(state, keys) {
        state.statusKeysOfPage = keys;
      },
    },
    appliedIndex: {
      schema: count,
      save: ({ appliedRevision }) => (appliedRevision === 0 ? [] : [appliedRevision]),
      load(state, index) {
        state.appliedRevision = index;
      },
      isRestored: false,
    },
    targetAgents: {
      schema: z.tuple([z.string(), z.array(z.string()).readonly()]),
      save: ({ targetAgents }) => targetAgents,
      load: (state, [target, agents]) => setAgents(state, target, agents),
    },
    cronRun: {
      schema: cronRun,
      save: ({ cronRuns }) => cronRuns.values(),
      load: (state, row) => setCronRun(state, row.name, row),
    },
  },
  restore: restoreApplied,
  onClockStep(state: AppliedState & EnrollmentState & PrunedState, step) {
    const { cronRuns } = state;
    for (const [name, run] of cronRuns) cronRuns.set(name, afterClockStep(run, step.stepOf));
    stepPruned(state, step);
  },
  onEvent({ state, catalog, index }: Change<AppliedState & EnrollmentState & PrunedState>, { Kind, Node }) {
    // A running agent whose name is now fixed may get checks that were withheld.
    if (Kind === 'node.enrolled' && state.enrolledNodes.get(Node)?.namePatterns !== undefined)
      catalog.indexes.change(workTopics(Node)[1], index);
    return false;
  },
  commands: {
    'definitions.store': { schema: storeCommandBody, apply: applyStore },
    'fleet.edit': { schema: editBody, apply: applyEdit },
    'fleet.pause': { schema: pauseBody, apply: applyPause },
    'fleet.maintenance': { schema: maintenanceBody, apply: applyMaintenance },
    'site.closed': { schema: siteClosedBody, apply: applySiteClosed },
    'targets.assign': { schema: targetAgentsBody, apply: applyTargetAgents },
    'targets.results': { schema: targetResultsBody, apply: applyTargetResults },
    'targets.started': { schema: targetStartsBody, apply: applyTargetStarts },
    'cron.ping': { schema: cronPingBody, refusal: cronPingRefusal, apply: applyCronPing },
    'cron.remotePing': {
      schema: cronRemotePingBody,
      refusal: cronRemotePingRefusal,
      apply: applyCronRemotePing,
    },
    'cron.deadlines': { schema: cronDeadlinesBody, apply: applyCronDeadlines },
  },
});
