/**
 * The schema and the maximum size of each answer that an agent gives to a server. A server can call only the
 * methods in this list on an agent; see `server/api/rpc/agent-connection.ts`.
 */
import * as z from 'zod';
import { isRecord } from '../../encoding/type-guards.ts';
import type { RpcCalls, ValueSeries } from '../../rpc/rpc.ts';
import { boundedCheckId, boundedName, shortenedTo, unixMs } from '../bounded.ts';
import { measuredValuesMax, nameLengthMax, unixMsMax, valueSeriesMax } from '../limits.ts';
import { checkStatus } from '../status.ts';
import { outputChecksMax, testedChecksMax } from './agents.ts';
import { keyringAnswer } from './keyring.ts';
import { runReport } from './liveness.ts';

export type AgentCall = Extract<keyof RpcCalls, `agent.${string}` | 'node.claim'>;

const kib = 1_024;
const mib = 1_024 * kib;
const pointsMax = 256;

/** Checks the length of a list before its items, so that a long list of invalid items takes no time. */
function listOf<Item extends z.ZodType>(item: Item, lengthMax: number) {
  return z.custom((list) => Array.isArray(list) && list.length <= lengthMax).pipe(z.array(item));
}

/** A measured value may be infinite, because the agent stores it in 32 bits. */
function isPoint(point: unknown): boolean {
  if (!Array.isArray(point) || point.length !== 4) return false;
  return point.every((value) => typeof value === 'number') && Math.abs(point[0]!) <= unixMsMax;
}

const points = z.custom<ValueSeries['periods'][number]['points']>(
  (list) => Array.isArray(list) && list.length <= pointsMax && list.every(isPoint),
);
const counts = listOf(z.number().min(1), pointsMax).optional();
const label = shortenedTo(nameLengthMax);
const valueSeries = z.object({
  name: label,
  unit: label,
  warning: label,
  critical: label,
  last: z.number(),
  periods: listOf(z.object({ stepMs: z.int().min(1_000), points, counts }), 4),
});

const outputs = z
  .custom(
    (map) => isRecord(map) && !(map instanceof Uint8Array) && Object.keys(map).length <= outputChecksMax,
  )
  .pipe(z.record(boundedCheckId, z.object({ output: z.string(), atWallMs: unixMs })));

const figure = z.number().nonnegative().nullable();
const phase = z.number().nonnegative().optional();
const result = z.object({
  id: z.string(),
  status: boundedName,
  output: z.string(),
  atWallMs: unixMs,
  intervalMs: figure,
  responseMs: figure,
  certificateEndWallMs: unixMs.nullable(),
  usedPercent: z.number().nullable(),
  phasesMs: z
    .object({ lookup: phase, connect: phase, tls: phase, first_byte: phase, transfer: phase })
    .optional(),
  measurement: z
    .object({
      durationMs: z.number().nonnegative(),
      values: listOf(z.tuple([label, label, z.number()]), measuredValuesMax),
    })
    .optional(),
});

const run = z.object({
  from: checkStatus,
  to: checkStatus,
  output: z.string(),
  durationMs: z.number().nonnegative(),
});
const rechecked = z.object({
  isRunning: z.boolean(),
  status: checkStatus,
  timeoutMs: z.number().nonnegative(),
});
const tested = z.object({
  check: boundedCheckId,
  status: z.enum(['passing', 'warning', 'critical', 'refused']),
  output: z.string(),
  durationMs: z.int().nonnegative(),
});
const holder = z.object({ node: boundedName, address: boundedName });

export const agentAnswers: {
  readonly [M in AgentCall]: { readonly schema: z.ZodType<RpcCalls[M]['answer']>; readonly bytesMax: number };
} = {
  'agent.keyring': { schema: keyringAnswer, bytesMax: 8 * kib },
  'agent.maintenance': { schema: z.object({}), bytesMax: kib },
  'agent.move': { schema: z.object({}), bytesMax: kib },
  'agent.output': { schema: z.object({ outputs }), bytesMax: 2 * mib },
  'agent.ping': { schema: z.object({}), bytesMax: kib },
  'agent.recheck': {
    schema: z.object({ results: listOf(rechecked.nullable(), outputChecksMax) }),
    bytesMax: mib,
  },
  'agent.results': {
    schema: z.object({
      results: listOf(result, outputChecksMax),
      siteChecks: listOf(z.string(), outputChecksMax).optional(),
    }),
    bytesMax: 2 * mib,
  },
  'agent.run': { schema: run, bytesMax: 4 * mib },
  'agent.runHistory': { schema: runReport, bytesMax: 16 * kib },
  'agent.test': { schema: z.object({ results: listOf(tested, testedChecksMax) }), bytesMax: mib },
  'agent.token': { schema: z.object({ secret: z.string().max(1_024) }), bytesMax: 4 * kib },
  'agent.values': { schema: z.object({ values: listOf(valueSeries, valueSeriesMax) }), bytesMax: 2 * mib },
  'node.claim': { schema: z.object({ holder: holder.nullable() }), bytesMax: 4 * kib },
};
