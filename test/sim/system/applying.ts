/** What an operator does in the simulation: `rollcall apply`, and other calls at some agent. */
import type { CallMethod, ParamsOf, ResultOf } from '../../../proto/rpc/rpc.ts';
import { type Definitions, sourcesOf } from '../../server/leader/applied/sources.ts';
import type { WholeSystem } from './cluster.ts';

/** Lets the time pass until the leader has answered. */
export async function callLeader<M extends CallMethod>(
  system: WholeSystem,
  method: M,
  params: ParamsOf<M>,
): Promise<ResultOf<M>> {
  let isSettled = false;
  const answer = system.leader!.api!.rpc.call(method, params as never);
  const settled = () => {
    isSettled = true;
  };
  answer.then(settled, settled);
  while (!isSettled) await system.clock.settleFor(10);
  return answer as Promise<ResultOf<M>>;
}

export function apply(system: WholeSystem, definitions: Definitions, prune = false) {
  return callLeader(system, 'fleet.put', {
    definitions: sourcesOf(definitions),
    prune,
    dryRun: false,
    by: 'ann',
    through: system.leader!.name,
  });
}

export const targetIntervalMs = 5_000;

/** Adds a device, and returns the definition of its target, whose check has the id `port`. */
export function targetOf(system: WholeSystem, name: string, more: object = {}, check: object = {}) {
  system.devices.add(name);
  const port = {
    id: 'port',
    tcp: `${name}:9100`,
    interval: `${targetIntervalMs}ms`,
    start_period: '0s',
    ...check,
  };
  return { name, checks: [port], ...more };
}
