/** A simulated cluster with subscribers that follow its events. */

import { onTestFinished } from 'vitest';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import { followRecords } from '../../../event-records.ts';
import { callLeader } from '../../../sim/system/applying.ts';
import { startSystem } from './system.ts';

export async function start(servers: number) {
  const started = await startSystem(servers);
  const { system, received } = started;
  const { rpc } = system.clients[0]!.api!;
  /**
   * Follows the changes of checks as an HTTP client does that acknowledges only events. Returns a function
   * that disconnects.
   */
  const follow = (cursor: string, isWorking: boolean) => {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const request = {
      after: null,
      logId: '',
      filter: { ...everyEvent, kinds: ['check.changed'] },
      cursor,
      warnAfterMs: 60_000,
    };
    const read = async () => {
      for await (const record of followRecords(rpc, request, { clock: system.clock, signal: stop.signal })) {
        if (isWorking && 'Offset' in record)
          await rpc.call('cursor.acknowledge', { name: cursor, offset: record.Offset });
      }
    };
    void read();
    return () => stop.abort();
  };
  return {
    ...started,
    follow,
    acknowledge: (name: string, pendingProblems = 0, offset = system.referenceLog.events.at(-1)!.Offset) =>
      callLeader(system, 'cursor.acknowledge', { name, offset, pendingProblems }),
    told: () =>
      received().flatMap(({ kind, alerts: [alert] }) =>
        alert?.check === '_server_subscriber' ? `${kind} ${alert.name}` : [],
      ),
  };
}
