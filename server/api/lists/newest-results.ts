/** Collects the newest results of checks, which only the agents know, with one call to each agent. */
import { isExpected } from '../../../proto/errors.ts';
import type { RpcCalls } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import type { NewestResult } from '../../../proto/schema/rpc/agents.ts';
import type { State } from '../../state/fsm/state.ts';

const concurrentCallsMax = 32;
/** Total time to wait for all agents, so that a frozen host does not hold up a list. */
const timeoutMs = 1_500;

export interface ResultPorts {
  readonly state: Readonly<State>;
  readonly clock: Clock;
  ask(params: RpcCalls['agent.results']['params']): Promise<RpcCalls['agent.results']['answer']>;
}

type Check = Pick<CheckRow, 'node' | 'id' | 'status'>;

/**
 * Returns the newest result of each check whose agent answers in time. The result for a target comes from an
 * agent that agrees with the majority, so that a working website is not shown with one agent's timeout.
 */
export async function newestResults<Row extends Check>(
  checks: readonly Row[],
  outputMax: number,
  ports: ResultPorts,
): Promise<ReadonlyMap<Row, NewestResult>> {
  const sources = checks.flatMap((check) => sourcesOf(check, ports.state));
  const idsByAgent = new Map<string, string[]>();
  for (const { agent, id } of sources) {
    if (!idsByAgent.has(agent)) idsByAgent.set(agent, []);
    idsByAgent.get(agent)!.push(id);
  }
  const answers = await askAll([...idsByAgent], outputMax, ports);
  const found = new Map<Row, NewestResult>();
  for (const { check, agent, id } of sources) {
    const result = answers.get(agent)?.get(id);
    if (result === undefined || found.has(check)) continue;
    if (agent === check.node || result.status === check.status) found.set(check, result);
  }
  return found;
}

/** Returns the agents to ask for a check, each with the id that the check has there. */
function sourcesOf<Row extends Check>(check: Row, { catalog, targetAgents }: Readonly<State>) {
  const isRunning = (name: string) => catalog.node(name)?.state === 'alive' && !catalog.node(name)!.external;
  const agents = targetAgents.get(check.node)?.filter(isRunning);
  if (agents === undefined) return isRunning(check.node) ? [{ check, agent: check.node, id: check.id }] : [];
  // Any two of three agents include one of the majority.
  const enough = agents.slice(0, Math.floor(agents.length / 2) + 1);
  return enough.map((agent) => ({ check, agent, id: targetCheckId(check.node, check.id) }));
}

async function askAll(queue: Array<[node: string, checks: string[]]>, outputMax: number, ports: ResultPorts) {
  const answers = new Map<string, ReadonlyMap<string, NewestResult>>();
  const work = async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const [node, checks] = next;
      try {
        const { results } = await ports.ask({ node, checks, outputMax });
        answers.set(node, new Map(results.map((result) => [result.id, result])));
      } catch (error) {
        // The agent is not connected.
        if (!isExpected(error)) throw error;
      }
    }
  };
  await new Promise<void>((resolve, reject) => {
    const timer = ports.clock.after(timeoutMs, resolve);
    Promise.all(Array.from({ length: concurrentCallsMax }, work))
      .then(() => resolve(), reject)
      .finally(() => timer.cancel());
  });
  queue.length = 0;
  return answers;
}
