/**
 * The cursor of `rollcall events --open` before the command reads the log. The servers store how many open
 * problems are still to be handled, so that they can warn about a script that fails from its first run.
 */
import { messageOf } from '../../../proto/errors.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Cursor } from '../../api/http/events/cursors-schemas.ts';
import { type Api, HttpError, parseJson, pathSegment } from '../http-api.ts';
import type { Io } from '../terminal.ts';

/** Minimum time between two reports, each of which is a Raft write. */
const reportEveryMs = 1_000;

/** Returns the cursor, or null if it does not exist. */
export async function readCursor(api: Api, cursor: string): Promise<Cursor | null> {
  try {
    return parseJson<Cursor>(await api.get(pathOf(cursor)), api.base);
  } catch (error) {
    if (error instanceof HttpError && error.status === 404) return null;
    throw error;
  }
}

/**
 * Yields the problems that are open at the offset `after`, and tells the servers how many are left. Without a
 * cursor, it only yields.
 */
export async function* withProgressReports(
  api: Api,
  events: readonly HealthEvent[],
  {
    cursor,
    after,
    warnAfter,
  }: { readonly cursor?: string; readonly after?: number; readonly warnAfter?: string },
  io: Io,
): AsyncGenerator<HealthEvent> {
  let reportedMs = Number.NEGATIVE_INFINITY;
  for (const [at, event] of events.entries()) {
    if (cursor !== undefined && performance.now() - reportedMs >= reportEveryMs) {
      const body = { Offset: after, PendingProblems: events.length - at, WarnAfter: warnAfter };
      await api.put(pathOf(cursor), {}, JSON.stringify(body)).catch((error: unknown) => {
        // Without the first report, the servers would not know this subscriber. A later report must not stop
        // the script.
        if (at === 0) throw error;
        return io.printError(`rollcall: cannot update the cursor: ${messageOf(error)}\n`);
      });
      reportedMs = performance.now();
    }
    yield event;
  }
}

function pathOf(cursor: string): string {
  return `/v1/events/cursors/${pathSegment(cursor)}`;
}
