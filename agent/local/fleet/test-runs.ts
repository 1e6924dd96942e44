/** Runs the checks of a target that is not saved yet, once, and under the same rules as those of a saved one. */
import { runOnce } from '../../../checks/run-once.ts';
import type { OutputLimits } from '../../../checks/scheduled-check.ts';
import type { CheckTypes } from '../../../checks/types/check-type.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { LightAbortController } from '../../../proto/runtime/tasks/light-abort.ts';
import { reportedLengthMax } from '../../../proto/schema/constants.ts';
import type { FleetCheckDefinition } from '../../../proto/schema/definitions/fleet.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { FleetPolicy } from '../../../proto/schema/fleet-rights.ts';
import type { TestResult } from '../../../proto/schema/rpc/agents.ts';
import { admitTarget } from './admit.ts';

interface Ports {
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  readonly policy: FleetPolicy;
  outputLimits(): OutputLimits;
}

/** The server limits the number of checks and their timeouts. */
export async function testChecks(
  ports: Ports,
  checks: readonly FleetCheckDefinition[],
): Promise<TestResult[]> {
  const definitions = await admitTarget(checks, ports.policy);
  return Promise.all(definitions.map((definition) => testCheck(ports, definition)));
}

async function testCheck(ports: Ports, definition: CheckDefinition): Promise<TestResult> {
  const { bytesMax, discard } = ports.outputLimits();
  const startMs = ports.clock.nowMs();
  const result = await runOnce(ports, definition, bytesMax, new LightAbortController());
  return {
    check: definition.id,
    status: result.cannotCheck ? 'refused' : result.status,
    output: discard ? '' : result.output.slice(0, reportedLengthMax),
    durationMs: Math.round(ports.clock.nowMs() - startMs),
  };
}
