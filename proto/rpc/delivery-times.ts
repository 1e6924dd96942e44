/**
 * Keeps the times in a batch of an agent's changes right while the batch waits for a connection or for a
 * leader.
 */
import type { ParamsOf } from './rpc.ts';

type Delivery = ParamsOf<'journal.deliver'>;

/**
 * Returns the request as the agent would have sent it `waitedMs` later: the send time and the age of each
 * change are increased by `waitedMs`.
 */
export function afterWait(params: Delivery, waitedMs: number): Delivery {
  if (waitedMs === 0) return params;
  const { records, sentAtWallMs } = params;
  return {
    ...params,
    records: records.map((record) =>
      record.ageMs === undefined ? record : { ...record, ageMs: record.ageMs + waitedMs },
    ),
    ...(sentAtWallMs !== undefined && { sentAtWallMs: sentAtWallMs + waitedMs }),
  };
}
