import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import type { ParamsOf, ResultOf } from '../../../../proto/rpc/rpc.ts';
import { filterSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import type { Target } from '../../../../proto/schema/definitions/applied.ts';
import { type TestedCheck, testedChecksMax } from '../../../../proto/schema/rpc/agents.ts';
import { checksOf, entryOf } from '../../../leader/applied/editor-keys.ts';
import { findForbidden, parseSubmitted } from '../../../leader/applied/editor-rules.ts';
import { obstacleFinder } from '../../../leader/applied/obstacles.ts';
import { hideSecrets } from '../../../leader/applied/target-secrets.ts';
import { agentNodes } from '../../../state/fsm/applied/definitions.ts';
import { isWithheld } from '../../../state/fsm/applied/withheld.ts';
import { mayCheckTarget } from '../../../state/fsm/applied-selection.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { MethodRequest } from '../method.ts';
import { askAgent } from './agents.ts';
import type { MethodContext } from './context.ts';
import { callerText } from './definitions.ts';
import { editorOf } from './editor-access.ts';

type Answer = ResultOf<'targets.test'>;

const timeoutMsMax = 30_000;
const agentsAskedMax = 3;
const runningMax = 8;
const addressCharsMax = 1_000;
/** The number of tests for which each server is waiting. */
const running = new WeakMap<MethodContext, number>();

export async function testTarget(
  { source, through }: ParamsOf<'targets.test'>,
  request: MethodRequest,
): Promise<Answer> {
  const { context, consensus } = request;
  const { state } = consensus.fsm;
  const editor = editorOf(request);
  const given = tryParseJson(source) ?? null;
  const parsed = parseSubmitted(state, 'targets', given, editor, false, through);
  if (!parsed.ok) return { errors: parsed.errors, node: '', results: [] };
  const { definition: target } = parsed.definition;
  // An editor may submit an operator's script unchanged, but may not run it.
  const errors = editor === null ? [] : findForbidden(JSON.parse(parsed.definition.source), target);
  if (errors.length > 0) return { errors, node: '', results: [] };
  if (target.checks.length > testedChecksMax)
    throw new ExpectedError('BAD_REQUEST', `a test can run at most ${testedChecksMax} checks`);
  return asRunningTest(context, async () => {
    const who = callerText(request, '');
    const requests = describeRequests(target.checks, parsed.definition.source);
    const log = (node: string) => context.logger.info(`${who} asks ${node} to test ${requests}`);
    return runOnFirst(await runSliced(context.clock, agentsFor(state, target)), target, context, log);
  });
}

/** Runs `test`, or rejects with BUSY if this server is already waiting for too many tests. */
export async function asRunningTest<Result>(context: MethodContext, test: () => Promise<Result>) {
  const others = running.get(context) ?? 0;
  if (others >= runningMax)
    throw new ExpectedError('BUSY', 'too many tests are running: try again in a moment');
  running.set(context, others + 1);
  try {
    return await test();
  } finally {
    running.set(context, running.get(context)! - 1);
  }
}

/** Lists the type and the address or program of each check of a target or fleet check, without secrets. */
export function describeRequests(checks: readonly TestedCheck[], source: string): string {
  const value = JSON.parse(source);
  const [, written] = checksOf(hideSecrets(checks[0]?.isOfHost ? { checks: [value] } : value));
  const described = checks.map(({ definition: { spec } }, at) => {
    const addresses = [spec.type, 'dns_server'].flatMap((key) => entryOf(written[at], key)[1] ?? []);
    if ('args' in spec) addresses.push(spec.args[0]!.split(/[\s=]/, 1)[0]!);
    return [spec.type, ...addresses.map((each) => JSON.stringify(each).slice(0, addressCharsMax))].join(' ');
  });
  return described.join(', ');
}

/** Returns a few agents that can check the target, beginning with those that check it already. */
function* agentsFor(state: Readonly<State>, target: Target): Work<string[]> {
  const selected = yield* filterSliced(
    agentNodes(state),
    (row) =>
      row.state === 'alive' && mayCheckTarget(target.select, row) && !isWithheld(state, target, row.name),
  );
  if (selected.length === 0) throw new ExpectedError('BAD_REQUEST', 'no running agent may check this target');
  const obstacleOn = obstacleFinder(target.checks);
  const able = (yield* filterSliced(selected, (row) => obstacleOn(row) === null)).map(({ name }) => name);
  if (able.length === 0)
    throw new ExpectedError(
      'BAD_REQUEST',
      `no agent can run the test, because ${obstacleOn(selected[0]!)!.reason}`,
    );
  const assigned = (state.targetAgents.get(target.name) ?? []).filter((name) => able.includes(name));
  return [...new Set([...assigned, ...able])].slice(0, agentsAskedMax);
}

/** Asks the next agent only if no server is connected to the previous one. */
async function runOnFirst(
  [node = '', ...others]: readonly string[],
  target: Target,
  context: MethodContext,
  onAsk: (node: string) => void,
): Promise<Answer> {
  onAsk(node);
  try {
    return { errors: [], node, results: await askToTest(node, target.checks, context) };
  } catch (error) {
    if (others.length === 0 || !isExpected(error, 'NOT_FOUND')) throw error;
    return runOnFirst(others, target, context, onAsk);
  }
}

/** Lets an agent run up to `testedChecksMax` checks, with shortened timeouts. Rejects like `askAgent`. */
export async function askToTest(node: string, checks: readonly TestedCheck[], context: MethodContext) {
  const shortened = checks.map(({ definition, ...check }) => ({
    ...check,
    definition: { ...definition, timeoutMs: Math.min(definition.timeoutMs, timeoutMsMax) },
  }));
  const { results } = await askAgent('agent.test', { node, checks: JSON.stringify(shortened) }, context);
  return results.map((result, at) => {
    const wasCut =
      result.durationMs >= timeoutMsMax && (checks[at]?.definition.timeoutMs ?? 0) > timeoutMsMax;
    const note = `A test waits only ${timeoutMsMax / 1_000}s, which is less than the timeout of the check.`;
    return wasCut && result.status !== 'passing'
      ? { ...result, output: `${note}\n${result.output}` }
      : result;
  });
}
