import { expect, test } from 'vitest';
import { builtInChecks, builtInRow } from '../../../proto/schema/built-in-checks.ts';
import { localHost, noFiles } from './harness.ts';

test('there is no check before the first problem', () => {
  const { local, records } = localHost();
  local.agentChecks.report('config', null);
  expect(records).toEqual([]);
});

test('the check is critical until the problem is solved', async () => {
  const { local, clock, state } = localHost();
  local.agentChecks.report('config', 'a.yaml:1:1: error: no such key');
  expect(state.check('_agent_config')).toMatchObject({ status: 'critical', type: 'config' });
  local.agentChecks.report('config', 'b.yaml:1:1: error: no such file');
  expect(local.checks()[0]!.output).toContain('b.yaml');
  await clock.settleFor(30 * 24 * 60 * 60 * 1000);
  expect(state.check('_agent_config')!.status).toBe('critical');
  local.agentChecks.report('config', null);
  expect(state.check('_agent_config')!.status).toBe('passing');
});

test('each status change is recorded once', () => {
  const { local, records } = localHost();
  for (const problem of ['one', 'two', null, null, 'three']) local.agentChecks.report('config', problem);
  expect(records.map((record) => ('status' in record ? record.status : record.kind))).toEqual([
    'check.put',
    'critical',
    'passing',
    'critical',
  ]);
});

test('the start removes checks of the last run, and keeps those that were reported since', () => {
  const { local, state } = localHost();
  state.putCheck(builtInRow(builtInChecks.stalled, 'critical', 'before the restart'));
  local.agentChecks.report('nameConflict', 'while joining');
  local.start(noFiles);
  expect(local.checks()).toMatchObject([{ id: '_agent_name_conflict', status: 'critical' }]);
});

test('the report of a second agent lasts for 10 minutes after a restart', async () => {
  const { local, state, clock, status } = localHost();
  state.putCheck(builtInRow(builtInChecks.nameConflict, 'warning', 'a copy'));
  local.start(noFiles);
  await clock.settleFor(599_000);
  expect(status('_agent_name_conflict')).toBe('warning');
  await clock.settleFor(1_000);
  expect(status('_agent_name_conflict')).toBe('passing');
});
