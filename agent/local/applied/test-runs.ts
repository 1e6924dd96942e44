/** Runs checks that are not saved yet, once, and under the same rules as saved ones. */

import { runOnce } from '../../../checks/run-once.ts';
import type { OutputLimits } from '../../../checks/scheduled-check.ts';
import type { CheckResult, CheckTypes } from '../../../checks/types/check-type.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { LightAbortController } from '../../../proto/runtime/tasks/light-abort.ts';
import { reportedLengthMax } from '../../../proto/schema/constants.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { TestedCheck, TestResult } from '../../../proto/schema/rpc/agents.ts';
import { admit, admitTarget } from './admit.ts';
import type { HostPolicy } from './host-policy.ts';

interface Ports {
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  readonly policy: HostPolicy;
  outputLimits(): OutputLimits;
}

/** The server limits the number of checks and their timeouts. */
export async function testChecks(ports: Ports, checks: readonly TestedCheck[]): Promise<TestResult[]> {
  const admitted = async (check: TestedCheck) => {
    if (check.isOfHost) return admit(check, ports.policy);
    const ofTarget = checks.filter(({ isOfHost, target }) => !isOfHost && target === check.target);
    return (await admitTarget(ofTarget, ports.policy))[ofTarget.indexOf(check)]!;
  };
  return Promise.all(checks.map(async (check) => testCheck(ports, await admitted(check))));
}

async function testCheck(ports: Ports, definition: CheckDefinition): Promise<TestResult> {
  const { bytesMax, discard } = ports.outputLimits();
  const startMs = ports.clock.nowMs();
  const result = await runOnce(ports, definition, bytesMax, new LightAbortController());
  const { status, output } = withFailingItems(result);
  return {
    check: definition.id,
    status: result.cannotCheck ? 'refused' : status,
    output: discard ? '' : output.slice(0, reportedLengthMax),
    durationMs: Math.round(ports.clock.nowMs() - startMs),
  };
}

/** Returns the worst status and the outputs of all that fails. A pattern passes even if one of its items fails. */
export function withFailingItems(result: CheckResult): Pick<CheckResult, 'status' | 'output'> {
  const items = (result.items ?? []).map(({ name, status, output }) => ({
    status,
    output: output.includes(name) ? output : `${name}: ${output}`,
  }));
  const failing = [result, ...items].filter(({ status }) => status !== 'passing');
  if (failing.length === 0) return result;
  return {
    status: failing.some(({ status }) => status === 'critical') ? 'critical' : 'warning',
    output: failing.map(({ output }) => output).join('\n'),
  };
}
