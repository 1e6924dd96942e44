/**
 * Checks one container of Docker or Podman by its name, or all containers that match a pattern. A container is critical
 * if it has crashed, is unhealthy or keeps restarting. A container that somebody has stopped passes.
 */
import { type HttpClient, NetworkError } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { formatDuration } from '../../proto/text/duration.ts';
import { Engine, EngineError, type ListedContainer } from '../containers/engine.ts';
import { WatchedContainer } from '../containers/watched-container.ts';
import { truncateOutput } from '../output-buffer.ts';
import {
  type CheckResult,
  type CheckType,
  critical,
  type ItemResult,
  passing,
  type RunContext,
} from './check-type.ts';
import { foundItems, selectorOf } from './items.ts';

/** The socket of the Podman service that runs as root. */
export const podmanSocket = '/run/podman/podman.sock';
const concurrentRequestsMax = 8;

/**
 * The state that a container check keeps between its runs, until the agent restarts or the check is changed.
 * The causes of exits must survive a restart, and so are in `context.memory` instead.
 */
interface Memory {
  /**
   * The Docker or Podman socket that has responded to this check before. The check keeps using this socket.
   * Otherwise, if Docker stopped and Podman responded instead, the problems of Docker's containers would end.
   */
  readonly socketPath: string;
  /**
   * The history of each container, by container id. A new container with an old name therefore starts without
   * a history.
   */
  readonly containers: ReadonlyMap<string, WatchedContainer>;
}

/**
 * Creates the check type `container`. A check without `container_socket` uses the first of `defaultSockets`
 * that exists.
 */
export function containerCheck(
  http: HttpClient,
  clock: Clock,
  defaultSockets: readonly string[],
): CheckType<SpecOf<'container'>> {
  const memories = new WeakMap<SpecOf<'container'>, Memory>();
  return {
    async run(spec, context) {
      const { name: wanted, pattern } = spec;
      const before = memories.get(spec);
      const chosen = spec.socketPath || before?.socketPath;
      const engines = (chosen ? [chosen] : defaultSockets).map(
        (path) => new Engine(http, clock, path, context),
      );
      const found = await listOfFirst(engines, context);
      if (typeof found === 'string') return critical(shortened(found, context));
      const { engine, listed } = found;

      // Search the list even for a single name, instead of asking the engine for that name. The engine would
      // also accept a name such as `db` as the beginning of another container's id.
      const isSelected = pattern ? selectorOf(pattern) : (name: string) => name === wanted;
      const selected = listed.filter(({ name }) => isSelected(name));
      const containers = new Map(
        selected.map(({ id }) => [id, before?.containers.get(id) ?? new WatchedContainer(clock)]),
      );
      memories.set(spec, { socketPath: engine.socketPath, containers });
      const listedIds = new Set(listed.map(({ id }) => id));
      for (const id of context.memory?.keys() ?? []) if (!listedIds.has(id)) context.memory?.delete(id);
      const { items, errors } = await judgeAll(engine, selected, containers, context);

      if (errors.length > 0) {
        const more = errors.length > 1 ? ` (and ${errors.length - 1} more)` : '';
        return critical(shortened(`${errors[0]}${more}`, context), pattern && { items });
      }
      if (pattern) {
        const result = foundItems('container', items);
        return { ...result, output: `${result.output} at ${engine.socketPath}` };
      }
      if (items[0] === undefined)
        return critical(`There is no container named ${wanted} at ${engine.socketPath}`);
      const { name: _name, ...result } = items[0];
      return result;
    },
  };
}

/** Lists the containers of the first engine whose socket exists. Returns an error text if that fails. */
async function listOfFirst(
  engines: readonly Engine[],
  context: RunContext,
): Promise<{ engine: Engine; listed: ListedContainer[] } | string> {
  const missing: string[] = [];
  for (const engine of engines) {
    try {
      return { engine, listed: await engine.list() };
    } catch (error) {
      if (error instanceof NetworkError && error.code === 'ENOENT') missing.push(engine.socketPath);
      else return `The containers cannot be listed: ${explain(error, engine, context)}`;
    }
  }
  return `The containers cannot be listed: there is no socket at ${missing.join(' or ')}. Start Docker or podman.socket, or set container_socket`;
}

/**
 * Returns the results of the containers, sorted by name, and an error text for each container that could not
 * be read. Such a container keeps its previous status, and the other containers are checked as usual.
 */
async function judgeAll(
  engine: Engine,
  selected: readonly ListedContainer[],
  watched: ReadonlyMap<string, WatchedContainer>,
  context: RunContext,
): Promise<{ items: ItemResult[]; errors: string[] }> {
  const items: ItemResult[] = [];
  const errors: string[] = [];
  const waiting = selected.values();
  const work = async () => {
    for (const { id, name } of waiting) {
      let result: CheckResult;
      try {
        const container = await engine.inspect(id);
        if (container === null) continue;
        result = await watched.get(id)!.judge(engine, container, context.memory);
      } catch (error) {
        result = passing(`cannot be read: ${explain(error, engine, context)}`, { isInconclusive: true });
        errors.push(`Container ${name} ${result.output}`);
      }
      items.push({ ...result, name, output: shortened(`Container ${name} ${result.output}`, context) });
    }
  };
  await Promise.all(Array.from({ length: concurrentRequestsMax }, work));
  return { items: items.sort((a, b) => (a.name < b.name ? -1 : 1)), errors: errors.sort() };
}

/** Describes a failed request. Any other error is a bug and is rethrown. */
function explain(error: unknown, { socketPath }: Engine, { timeoutMs }: RunContext): string {
  if (error instanceof EngineError) return `${socketPath}: ${error.message}`;
  if (!(error instanceof NetworkError)) throw error;
  switch (error.code) {
    case 'EACCES':
      return `permission denied for ${socketPath}. The user that runs the check needs access to the socket and its folder, for Docker through the group docker`;
    case 'ECONNREFUSED':
      return `nothing listens at ${socketPath}. Is Docker or the Podman service running?`;
    case 'ETIMEDOUT':
      return `${socketPath} did not respond within ${formatDuration(timeoutMs)}`;
    default:
      return error.message;
  }
}

/**
 * Shortens a text to the output limit of the check. Secrets are removed first, because a secret that was cut
 * in half would not be recognized later.
 */
function shortened(text: string, { redact, outputBytesMax }: RunContext): string {
  return truncateOutput(redact?.(text) ?? text, outputBytesMax);
}
