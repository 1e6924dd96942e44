import { describe, expect, test } from 'vitest';
import { pingCommand } from '../../../../server/leader/applied/cron-jobs.ts';
import { alertOf } from '../../../../server/notify/decide/alerts/new-alert.ts';
import { listedTitle } from '../../../../server/notify/word/node-facts.ts';
import { versionOf } from '../../../../server/state/fsm/applied/cron-commands.ts';
import { listOpenProblems } from '../../../../server/state/fsm/problems/list.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { cronReport } from '../../leader/applied/cron-report.ts';

type Step = 'start' | 'fail' | number | { readonly late: string };

function problemAfter(level: number, steps: readonly Step[]) {
  const harness = new FsmHarness(level);
  harness.define({ cron_jobs: [{ name: 'backup', every: '24h' }] });
  const { state } = harness.fsm;
  for (const step of steps) {
    const run = state.cronRuns.get('backup')!;
    if (typeof step === 'object') {
      const job = {
        name: 'backup',
        seen: versionOf(run),
        output: step.late,
        lateUntilWallMs: harness.wallMs,
      };
      harness.commit({ kind: 'cron.deadlines', jobs: [job] });
    } else {
      const ping = pingCommand(state, cronReport(run.secret, { signal: step }), harness.wallMs)!;
      harness.commit({ kind: 'cron.ping', ...ping });
    }
  }
  const problem = listOpenProblems(state, state)[0]!;
  return { problem, catalog: state.catalog };
}

describe.each<[string, Step[]]>([
  ['backup has not run', [{ late: 'The job was due at 2026-11-22T03:00:00Z, and …' }]],
  ['backup has not finished', ['start', { late: 'The job started at 2026-11-22T03:00:00Z, and …' }]],
  ['backup has failed', ['fail']],
  ['backup has failed: exit code 3', [{ late: 'The job was due at …' }, 3]],
])('the title "%s"', (title, steps) => {
  test('comes from the cause, whatever the output says', () => {
    const { problem, catalog } = problemAfter(9, steps);
    expect(listedTitle(catalog, { ...problem, output: 'Reworded' }).title).toBe(title);
    expect(alertOf(problem, 'single').resultCause).toEqual(catalog.check('backup', 'run')!.resultCause);
  });

  test('comes from the output at level 8, which stores no cause', () => {
    const { problem, catalog } = problemAfter(8, steps);
    expect(listedTitle(catalog, problem).title).toBe(title);
    for (const row of [catalog.check('backup', 'run'), problem, alertOf(problem, 'single')])
      expect(row).not.toHaveProperty('resultCause');
  });
});
