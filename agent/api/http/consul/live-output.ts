/**
 * `?output=live`: the newest output of each check. The catalog has an older output,
 * so the newest one is read from the agent that runs the check. If that agent does not respond, the check
 * keeps the output from the catalog and has `OutputLive: false`.
 */
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { RpcCalls } from '../../../../proto/rpc/rpc.ts';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { shapeCheck } from '../../../../proto/schema/consul-shapes.ts';
import type { HttpContext } from '../context.ts';
import type { ApiRequest } from '../request.ts';

/**
 * Maximum number of agents that are asked for their newest check outputs for one response. The checks of any
 * further agents keep the output from the catalog.
 */
const agentsMax = 256;
const concurrentCallsMax = 32;
/** Total time to wait for the outputs of all agents. */
const timeoutMs = 3_000;

type Outputs = RpcCalls['agent.output']['answer']['outputs'];
type CheckJson = ReturnType<typeof shapeCheck> & { OutputLive?: boolean; OutputTime?: string };

/**
 * Whether the request combines `?output=live` with a `?filter` that may refer to the output. The servers do
 * not know the newest outputs, so this agent must then apply the filter itself.
 */
export function filtersLiveOutput(request: ApiRequest): boolean {
  return request.get('output') === 'live' && request.get('filter').includes('Output');
}

/**
 * Returns a function that converts the checks of a response to JSON, with live outputs if the request asks
 * for them. Rejects with BAD_REQUEST if `?output` has a value other than `live`.
 */
export async function checkSerializer(
  request: ApiRequest,
  rows: readonly CheckRow[],
  context: HttpContext,
): Promise<(row: CheckRow) => CheckJson> {
  const mode = request.get('output');
  const pending = context.config().pendingStatus;
  const shape = (row: CheckRow) =>
    shapeCheck(row, pending, () => !request.isReadOnly && request.access.allows('node:write', row.node));
  if (mode === '') return shape;
  if (mode !== 'live') {
    throw new ExpectedError('BAD_REQUEST', `Invalid output: ${JSON.stringify(mode)} is not "live"`);
  }
  const outputs = await fetchOutputs(rows, context);
  return (row) => {
    const check = shape(row);
    const ofNode = outputs.get(row.node) ?? {};
    // A check may have an id such as `constructor`, which every object inherits.
    const newest = Object.hasOwn(ofNode, row.id) ? ofNode[row.id] : undefined;
    if (newest === undefined) return { ...check, OutputLive: false, OutputTime: row.lastChange };
    const time = new Date(newest.atWallMs).toISOString();
    return { ...check, Output: newest.output, OutputLive: true, OutputTime: time };
  };
}

/** Asks the agents for the newest outputs of these checks. Returns the outputs by node name. */
async function fetchOutputs(
  rows: readonly CheckRow[],
  context: HttpContext,
): Promise<ReadonlyMap<string, Outputs>> {
  const checksByNode = new Map<string, string[]>();
  for (const { node, id } of rows) {
    const ids = checksByNode.get(node);
    if (ids !== undefined) ids.push(id);
    else if (checksByNode.size < agentsMax) checksByNode.set(node, [id]);
  }
  const outputs = new Map<string, Outputs>();
  const queue = [...checksByNode];
  const work = async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      outputs.set(next[0], await outputsOf(...next, context));
    }
  };
  await new Promise<void>((resolve, reject) => {
    const timer = context.clock.after(timeoutMs, resolve);
    Promise.all(Array.from({ length: concurrentCallsMax }, work))
      .then(() => resolve(), reject)
      .finally(() => timer.cancel());
  });
  queue.length = 0;
  return outputs;
}

async function outputsOf(node: string, checks: readonly string[], context: HttpContext): Promise<Outputs> {
  if (node === context.facts.node) {
    const withResult = context.local.checks().filter(({ resultAtWallMs }) => resultAtWallMs > 0);
    return Object.fromEntries(
      withResult.map(({ id, output, resultAtWallMs }) => [id, { output, atWallMs: resultAtWallMs }]),
    );
  }
  try {
    return (await context.rpc.call('agent.output', { node, checks })).outputs;
  } catch (error) {
    if (isExpected(error)) return {};
    throw error;
  }
}
