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
  applyDefinitions,
  applyFiles,
  applyMaintenance,
  applySiteClosed,
  applyTargetAgents,
  applyTargetResults,
  applyTargetStarts,
  applyTargetStatuses,
  definitionsBody,
  filesBody,
  maintenanceBody,
  siteClosedBody,
  targetAgentsBody,
  targetResultsBody,
  targetStartsBody,
  targetStatusesBody,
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
import {
  applyEdit,
  applyPause,
  applyReceivers,
  editBody,
  pauseBody,
  publishBody,
  receiversBody,
  statusKeys,
} from './edit-commands.ts';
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
  onClockStep({ cronRuns }, { stepOf }) {
    for (const [name, run] of cronRuns) cronRuns.set(name, afterClockStep(run, stepOf));
  },
  onEvent({ state, catalog, index }: Change<AppliedState & EnrollmentState>, { Kind, Node }) {
    // A running agent whose name is now fixed may get checks that were withheld.
    if (Kind === 'node.enrolled' && state.enrolledNodes.get(Node)?.namePatterns !== undefined)
      catalog.indexes.change(workTopics(Node)[1], index);
    return false;
  },
  commands: {
    'fleet.put': { version: 1, schema: definitionsBody, apply: applyDefinitions },
    'fleet.apply': { version: 1, schema: filesBody, apply: applyFiles },
    'fleet.edit': { version: 1, schema: editBody, apply: applyEdit },
    'fleet.pause': { version: 1, schema: pauseBody, apply: applyPause },
    'fleet.receivers': { version: 1, schema: receiversBody, apply: applyReceivers },
    'fleet.publish': { version: 1, schema: publishBody, apply: applyReceivers },
    'fleet.maintenance': { version: 1, schema: maintenanceBody, apply: applyMaintenance },
    'site.closed': { version: 1, schema: siteClosedBody, apply: applySiteClosed },
    'targets.assign': { version: 1, schema: targetAgentsBody, apply: applyTargetAgents },
    'targets.status': { version: 1, schema: targetStatusesBody, apply: applyTargetStatuses },
    'targets.results': { level: 7, version: 1, schema: targetResultsBody, apply: applyTargetResults },
    'targets.started': { level: 6, version: 1, schema: targetStartsBody, apply: applyTargetStarts },
    'cron.ping': { version: 1, schema: cronPingBody, refusal: cronPingRefusal, apply: applyCronPing },
    'cron.remotePing': {
      version: 1,
      schema: cronRemotePingBody,
      refusal: cronRemotePingRefusal,
      apply: applyCronRemotePing,
    },
    'cron.deadlines': { version: 1, schema: cronDeadlinesBody, apply: applyCronDeadlines },
  },
});
