/**
 * Logs the changes of members, up to a limit per minute, because any member can forge any number of changes.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import { RefusalLog } from '../../../proto/runtime/listeners/refusal-log.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { Membership } from '../core/membership.ts';

/** Starts logging, and returns a function that stops it. */
export function logMemberChanges(
  membership: Pick<Membership, 'onChange'>,
  clock: Clock,
  logger: Pick<Logger, 'info'>,
): () => void {
  const options = { verb: 'did not log', what: 'changes of members', linesPerSourceMax: 5, linesMax: 500 };
  const log = new RefusalLog(clock, { warn: (text) => logger.info(text) }, options);
  const unsubscribe = membership.onChange(({ kind, member }) => {
    const text = `member ${member.name} ${kind}`;
    log.add(text, text);
  });
  return () => {
    unsubscribe();
    log.endPeriod();
  };
}
