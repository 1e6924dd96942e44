/**
 * Checks one container or service of Docker or Podman by its name, or all that match a pattern. This file
 * chooses the engine and reports its failures. The rules for containers are in `checks/containers/`.
 *
 * After a reboot, the check waits up to 3 minutes for the end of the boot, in which containers may still
 * start.
 */

import { type CheckMemory, type HttpClient, NetworkError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { Engine } from '../containers/engine.ts';
import type { ShowProperties } from '../containers/engine-service.ts';
import { type Findings, TrackedEngine } from '../containers/tracked-engine.ts';
import { withLongStop } from '../items/long-stop.ts';
import { ItemRecords } from '../items/records.ts';
import { truncateOutput } from '../output-buffer.ts';
import {
  type CheckResult,
  type CheckType,
  critical,
  ifDenied,
  passing,
  type RunContext,
  warning,
} from './check-type.ts';
import { foundItems } from './items.ts';

export { showWithSystemctl } from '../containers/engine-service.ts';

/** The socket of the Podman service that runs as root. */
export const podmanSocket = '/run/podman/podman.sock';
/** The socket of Podman that `rollcall enroll --allow containers` creates for the agent. */
export const ownPodmanSocket = '/run/rollcall-podman.sock';

/** Keys in the memory of the check: the time of its first run, and the socket that has responded. */
const firstRunKey = 'engine:first-run';
const socketKey = 'engine:socket';

/**
 * Creates the check type `container`. A check without `container_socket` uses the first of `defaultSockets`
 * that exists.
 */
export function containerCheck(
  http: HttpClient,
  clock: Clock,
  defaultSockets: readonly string[],
  show: ShowProperties,
): CheckType<SpecOf<'container'>> {
  const trackedEngines = new WeakMap<SpecOf<'container'>, TrackedEngine>();
  return {
    async run(spec, context) {
      const tracked = trackedEngines.getOrInsertComputed(spec, () => new TrackedEngine(spec, clock));
      const memory: CheckMemory = context.memory ?? new Map();
      const records = new ItemRecords('container', context);
      const firstRunWallMs = Math.min(clock.wallMs(), Number(memory.get(firstRunKey) ?? clock.wallMs()));
      memory.set(firstRunKey, firstRunWallMs);
      const isNamed = spec.pattern === undefined;

      // Stay with the engine whose containers the check knows. Otherwise, if Docker stopped and Podman
      // responded instead, the containers of Docker would count as removed.
      const known = defaultSockets.find(
        (path) => path === memory.get(socketKey) && records.names().length > 0,
      );
      const chosen = spec.socketPath || known;
      const paths = chosen ? [chosen] : defaultSockets;
      for (let index = 0; ; index++) {
        const engine = new Engine({ http, clock, show }, paths[index]!, context);
        try {
          const findings = await tracked.judge({ engine, memory, firstRunWallMs, isNamed }, records);
          memory.set(socketKey, engine.socketPath);
          const result = resultOf(spec, findings, engine);
          if (!isNamed) return shortened(result, context);
          const wallMs = clock.wallMs();
          return shortened(
            withLongStop(result, stoppedWallMsOf(findings, records, wallMs), wallMs, memory),
            context,
          );
        } catch (error) {
          const isMissing = error instanceof NetworkError && error.code === 'ENOENT';
          if (isMissing && index + 1 < paths.length) continue;
          const reason = isMissing
            ? `there is no socket at ${paths.join(' or ')}. Start Docker, set container_socket, or for Podman run \`sudo rollcall enroll --allow containers\``
            : engine.explain(error);
          const result = await listingFailure(reason, engine, records, isNamed);
          const denied = engine.dockerService?.downReason ? {} : ifDenied(error, engine.socketPath);
          return shortened({ ...result, ...denied }, context);
        }
      }
    },
  };
}

function resultOf(
  { name, pattern }: SpecOf<'container'>,
  { items, errors, notes }: Findings,
  { socketPath }: Engine,
): CheckResult {
  if (errors.length > 0) {
    const more = errors.length > 1 ? ` (and ${errors.length - 1} more)` : '';
    return critical(`${errors[0]}${more}`, pattern && { items });
  }
  if (pattern) {
    const result = foundItems('container', items);
    return { ...result, output: [`${result.output} at ${socketPath}`, ...notes].join('\n') };
  }
  if (items[0] === undefined) return critical(`There is no container named ${name} at ${socketPath}`);
  const { name: _name, ...result } = items[0];
  return result;
}

/** Returns null unless a person has stopped or paused the named container, or one of its replicas. */
function stoppedWallMsOf({ stopsWallMs }: Findings, records: ItemRecords, wallMs: number): number | null {
  if (!records.names().some((name) => records.get(name)?.was === 'stopped')) return null;
  return Math.min(wallMs, ...stopsWallMs);
}

/**
 * Returns the result of a run that could not list the containers. It has no items, so all items keep their
 * status.
 */
async function listingFailure(
  reason: string,
  engine: Engine,
  records: ItemRecords,
  isNamed: boolean,
): Promise<CheckResult> {
  const downReason = engine.dockerService?.downReason;
  const output = `The containers cannot be listed: ${downReason ? `docker.service ${downReason}` : reason}`;
  if (await engine.isHostBootingOrShuttingDown()) return passing(output, { isInconclusive: true });
  const earlier = records.names().map((name) => records.get(name)?.was);
  if (downReason === 'was stopped' && !(isNamed && earlier.includes('broken'))) return warning(output);
  // Some hosts start Docker only when somebody uses it.
  const isNeeded = isNamed || earlier.some((state) => state !== 'stopped');
  return downReason === 'has not been started' && !isNeeded ? passing(output) : critical(output);
}

/**
 * Shortens all outputs to the limit of the check. Secrets are removed first, because a secret that was cut
 * in half would not be recognized later.
 */
function shortened<Result extends CheckResult>(result: Result, context: RunContext): Result {
  const output = truncateOutput(context.redact?.(result.output) ?? result.output, context.outputBytesMax);
  const items = result.items?.map((item) => shortened(item, context));
  return { ...result, output, ...(items && { items }) };
}
