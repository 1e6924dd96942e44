import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { editCommand, planEdit } from '../../../../server/leader/applied/edit-plan.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish, sourcesOf } from './sources.ts';

const eve = { by: 'eve', token: '' };
const backup = { name: 'backup', every: '1h' };
const rowOf = ({ fsm }: FsmHarness, name = 'backup') => fsm.state.applied.cron_jobs.get(name);

/** The command that the leader would propose now. */
function save(harness: FsmHarness, job: typeof backup) {
  const seen = rowOf(harness, job.name) ?? null;
  const { plan, name } = finish(planEdit(harness.fsm.state, 'cron_jobs', job, seen, 'eve'));
  return editCommand(plan, seen ?? { name, revision: 0 }, eve, 'dc1');
}

const commands = {
  edit: (harness: FsmHarness) => save(harness, { ...backup, every: '2h' }),
  remove: (harness: FsmHarness) =>
    editCommand(
      { after: 0, given: [], changed: [], removed: [rowOf(harness)!] },
      rowOf(harness)!,
      eve,
      'dc1',
    ),
  pause: () => ({ kind: 'fleet.pause', node: 'backup', enable: true, reason: '' }) as const,
  takeover(harness: FsmHarness) {
    const plan = finish(planApply(harness.fsm.state, sourcesOf({ cron_jobs: [backup] }), false));
    const author = { by: 'ann', marks: [] };
    return { kind: 'definitions.store', ...commandOf(plan, { ...eve, ...author }, 'dc1'), author } as const;
  },
};

function withBackup(): FsmHarness {
  const harness = new FsmHarness();
  harness.commit(save(harness, backup));
  return harness;
}

test.each([
  ['edit', 'edit', 'was changed by eve'],
  ['edit', 'remove', 'was changed by eve'],
  ['edit', 'takeover', 'run it again'],
  ['remove', 'edit', 'was removed'],
  ['remove', 'remove', 'was removed'],
  ['takeover', 'edit', 'belongs to a file'],
  ['takeover', 'remove', 'belongs to a file'],
  ['takeover', 'pause', 'belongs to a file'],
] as const)('of %s and %s at the same time, the second changes nothing', (first, second, message) => {
  const harness = withBackup();
  const late = commands[second](harness);
  expect(harness.commit(commands[first](harness)).error).toBeNull();
  const row = rowOf(harness);
  expect(harness.commit(late).error).toEqual({
    code: 'INDEX_CHANGED',
    message: expect.stringContaining(message),
  });
  expect(rowOf(harness)).toBe(row);
});

test('definitions that are added at the same time conflict only if they have the same name', () => {
  const harness = new FsmHarness();
  const planned = ['a', 'a', 'A', 'b'].map((name) => save(harness, { ...backup, name }));
  expect(planned.map((command) => harness.commit(command).error === null)).toEqual([
    true,
    false,
    false,
    true,
  ]);
});

test('prune leaves a job of the page alone until a file has taken it over, which keeps its URL', () => {
  const harness = withBackup();
  const run = harness.fsm.state.cronRuns.get('backup');
  harness.define({}, true);
  harness.commit(commands.takeover(harness));
  expect(harness.fsm.state.cronRuns.get('backup')).toBe(run);
  harness.define({}, true);
  expect(rowOf(harness)).toBeUndefined();
});

test('a restore keeps the owner, the author, the restriction and the pause', () => {
  const old = withBackup();
  old.commit(commands.pause());
  const records = encode(recordsIn(1, encode(viewState(old.fsm.state).records), commandLevels.supported));
  const harness = new FsmHarness();
  harness.commit({ kind: 'restore.begin', id: 'r' });
  harness.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  harness.commit({ kind: 'restore.finish', id: 'r', pieces: 1 });
  expect(rowOf(harness)).toMatchObject({ isFromPage: true, isRestricted: true, changed: { by: 'eve' } });
  expect(harness.fsm.state.cronRuns.get('backup')!.isPaused).toBe(true);
});
