/**
 * The state machine's table for the recorded availability of services and nodes. The rules are in
 * `server/state/fsm/availability/`. Changes do not raise the table's index, because no blocking query waits
 * for it.
 */
import * as z from 'zod';
import { subjectKind } from '../../../../proto/schema/rpc/availability.ts';
import type { Change } from '../change.ts';
import type { ClusterState } from '../cluster/table.ts';
import { unchanged } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { count, defineTable } from '../table.ts';
import { forgetAbsence } from './absences.ts';
import { recordLateResult, redateProblem } from './late-results.ts';
import { loadedPast } from './past.ts';
import { type RecordChange, recordChanges, recordLeaderless } from './record.ts';
import { restoreAvailability } from './restore.ts';
import { countedNode, emptyAvailability, failingDependent, subjectKinds } from './state.ts';
import { recordTime } from './time.ts';
import { statusNow, track } from './track.ts';

type TableChange = Change<RecordChange['state'] & ProblemsState & Pick<ClusterState, 'leaderless'>>;

const unrecordedBody = z.object({ ageMs: count });

export const availabilityTable = defineTable({
  name: 'availability',
  empty: emptyAvailability,
  records: {
    recordTime: {
      schema: recordTime,
      save: (state) => (state.recordTime === null ? [] : [state.recordTime]),
      load(state, time) {
        state.recordTime = time;
      },
    },
    track: {
      schema: z.tuple([subjectKind, z.string(), track]),
      *save({ tracks }) {
        for (const kind of subjectKinds) {
          for (const rows of [tracks[kind].present, tracks[kind].removed])
            for (const [name, row] of rows) yield [kind, name, row] satisfies [unknown, unknown, unknown];
        }
      },
      load({ tracks }, [kind, name, row]) {
        const past = loadedPast(row.past);
        tracks[kind][statusNow(row) === 'absent' ? 'removed' : 'present'].set(name, { ...row, past });
      },
    },
    forgottenTracks: {
      schema: z.object({ service: z.int(), node: z.int() }),
      save: ({ tracks: { service, node } }) =>
        service.forgottenRecordedMs + node.forgottenRecordedMs === 0
          ? []
          : [{ service: service.forgottenRecordedMs, node: node.forgottenRecordedMs }],
      load({ tracks }, row) {
        for (const kind of subjectKinds) tracks[kind].forgottenRecordedMs = row[kind];
      },
    },
    countedNode: {
      schema: z.tuple([z.string(), countedNode]),
      save: ({ countedNodes }) => countedNodes,
      load: ({ countedNodes }, row) => countedNodes.set(...row),
      isRestored: false,
    },
    failingDependent: {
      schema: z.tuple([z.string(), failingDependent]),
      save: ({ failingDependents }) => failingDependents,
      load: ({ failingDependents }, row) => failingDependents.set(...row),
      isRestored: false,
    },
    countedRemoval: {
      schema: z.tuple([z.string(), z.boolean()]),
      save: ({ countedRemovals }) => countedRemovals,
      load: ({ countedRemovals }, row) => countedRemovals.set(...row),
      isRestored: false,
    },
  },
  restore: (change: TableChange, saved, context) => restoreAvailability(change, saved, context),
  commands: {
    /**
     * Records that no leader has run for the last `ageMs`, because the processes of the servers were paused.
     */
    'availability.gap': {
      schema: unrecordedBody,
      apply(change: TableChange, { ageMs }: z.infer<typeof unrecordedBody>) {
        recordLeaderless(change, change.wallMs - ageMs);
        return unchanged;
      },
    },
  },
  onEvent(change, event) {
    recordLateResult(change, event);
    const { Kind } = event;
    const leaderless = Kind === 'leader.elected' ? change.state.leaderless.at(-1) : undefined;
    if (leaderless?.[1] !== change.wallMs) return false;
    recordLeaderless(change, leaderless[0]);
    const skipped = change.state.events.gaps.findLast(({ isLost }) => !isLost);
    if (Date.parse(skipped?.time ?? '') >= leaderless[0]) forgetAbsence(change);
    return false;
  },
  onCatalogChange(change, changes) {
    if (change.gap !== null && !change.gap.isLost) forgetAbsence(change);
    recordChanges(change, changes);
    for (const name of changes.services) redateProblem(change, name);
  },
});
