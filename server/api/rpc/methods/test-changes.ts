/** `rollcall apply --test`: runs new and changed checks once on the hosts that would run them. */
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { ParamsOf, ResultOf } from '../../../../proto/rpc/rpc.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { type TestedCheck, testedChecksMax } from '../../../../proto/schema/rpc/agents.ts';
import type { TestAnswer } from '../../../../proto/schema/rpc/applied.ts';
import { planApply } from '../../../leader/applied/plan.ts';
import { planTests } from '../../../leader/applied/test-plan.ts';
import { maintenanceReason } from '../../../state/fsm/silences/maintenance.ts';
import type { MethodRequest } from '../method.ts';
import { callerText } from './definitions.ts';
import { editorOf, requireApplying } from './editor-access.ts';
import { type HostAnswer, TestAnswers } from './test-answers.ts';
import { askToTest, asRunningTest, describeRequests } from './test-target.ts';

const hostsAtOnceMax = 32;
const checksMax = 2_000;
/** After this time, a test asks no further host. */
const changesTestMsMax = 4 * 60_000;

/** One check on one host. `record` takes the host's answer. */
interface Run {
  readonly check: TestedCheck;
  record(node: string, answer: HostAnswer): void;
}

export async function* testChanges(
  params: ParamsOf<'fleet.test'>,
  request: MethodRequest,
  signal: AbortSignal,
): AsyncGenerator<ResultOf<'fleet.test'>> {
  requireApplying(params, request);
  const { context, consensus } = request;
  // A server that is cut off would not learn that a token was deleted.
  if (consensus.raftNode.softState.leader === null) throw new ExpectedError('NO_LEADER');
  const { state } = consensus.fsm;
  const { definitions, prune, isForPage, through, by } = params;
  yield asRunningTest(context, async () => {
    const applying = planApply(
      state,
      definitions,
      prune,
      editorOf(request),
      isForPage,
      through,
      request.context.notify.timezone(),
    );
    const { changed } = await runSliced(context.clock, applying);
    const tests = await runSliced(context.clock, planTests(state, changed));
    if (tests.reduce((sum, { checks }) => sum + checks.length, 0) > checksMax)
      throw new ExpectedError('BAD_REQUEST', `a test can run at most ${checksMax} checks: test fewer files`);
    const tester = callerText(request, by);
    const answers = new TestAnswers((node) => maintenanceReason(state, node, '') !== undefined);
    const runsByHost = new Map<string, Run[]>();
    const results: Array<ResultOf<'fleet.test'>['checks'][number]> = [];
    function* prepare(): Work<void> {
      for (const test of tests) {
        const { kind, name, hosts } = test;
        const requests = describeRequests(test.checks, test.source);
        context.logger.info(`${tester} asks ${hosts.length} host(s) to test ${kind} ${name}: ${requests}`);
        for (const check of test.checks) {
          const lines: TestAnswer[] = [];
          results.push({ kind, name, check: check.definition.id, answers: lines });
          const run: Run = { check, record: (node, answer) => answers.add(lines, node, answer) };
          for (const { node, reason } of hosts) {
            if (reason !== null) run.record(node, untested(reason));
            else if (runsByHost.has(node)) runsByHost.get(node)!.push(run);
            else runsByHost.set(node, [run]);
          }
          yield;
        }
      }
    }
    await runSliced(context.clock, prepare());
    const endMs = context.clock.nowMs() + changesTestMsMax;
    const waiting = runsByHost.entries();
    const askInTurn = async () => {
      for (const [node, runs] of waiting) await runOnHost(node, runs, endMs, request, signal);
    };
    await Promise.all(Array.from({ length: hostsAtOnceMax }, askInTurn));
    return { checks: results };
  });
}

/** A host that gives no answer is not asked again. No call starts after `endMs`, or after the caller has gone. */
async function runOnHost(
  node: string,
  runs: readonly Run[],
  endMs: number,
  request: MethodRequest,
  signal: AbortSignal,
) {
  const { context } = request;
  let reason = `the test has reached its limit of ${changesTestMsMax / 60_000} minutes`;
  let done = 0;
  try {
    while (
      done < runs.length &&
      context.clock.nowMs() < endMs &&
      !context.stopping.aborted &&
      !signal.aborted
    ) {
      request.authorize();
      const next = runs.slice(done, done + testedChecksMax);
      // The checks of one target affect each other, so they stay in one call if they fit.
      const divided = runs[done + testedChecksMax]?.check.target;
      const start = next.findIndex(({ check }) => divided !== undefined && check.target === divided);
      const some = start > 0 ? next.slice(0, start) : next;
      const checks = some.map(({ check }) => check);
      const results = await askToTest(node, checks, context);
      for (const [at, run] of some.entries()) run.record(node, results[at] ?? untested('no result came'));
      done += some.length;
    }
    if (context.stopping.aborted) reason = 'the server is stopping';
  } catch (error) {
    if (!isExpected(error)) throw error;
    const isSilent = error.code === 'NOT_FOUND' || error.code === 'TIMEOUT';
    reason = isSilent ? 'the agent did not answer in time' : error.message;
  }
  for (const run of runs.slice(done)) run.record(node, untested(reason));
}

function untested(output: string): HostAnswer {
  return { status: 'untested', output };
}
