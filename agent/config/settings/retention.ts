/**
 * Limits of the servers' event log, and of the journal in which an agent stores changes while no server is
 * reachable. The servers remove the oldest events when the log exceeds either its count limit or its age
 * limit.
 */
import { block, setting } from '../setting.ts';
import { duration, integer, toMs } from './value-types.ts';

export const retentionSettings = {
  ...block('event_log', 'How many events the servers keep in the event log, and for how long.', {
    eventsKeptMax: setting({
      key: 'event_log.max_events',
      description:
        'Maximum number of events in the log. Beyond this number, the servers delete the oldest events.',
      schema: integer(1_000, 1_000_000_000),
      default: 1_000_000,
      reload: 'restart',
    }),
    eventsKeptMs: setting({
      key: 'event_log.max_age',
      description: 'The servers delete events that are older than this.',
      schema: duration(60_000, '1m'),
      // 30 days.
      default: '720h',
      convert: toMs,
      reload: 'restart',
    }),
  }),
  ...block(
    'journal',
    'The journal is a queue on the disk of the agent. While no server is reachable, it keeps the changes of the local checks and services, so that the agent can send them to the servers later.',
    {
      journalRecordsMax: setting({
        key: 'journal.max_records',
        description:
          'Maximum number of changes that may wait in the journal. If the journal overflows, the event `journal.lost` says how many changes were lost.',
        schema: integer(100, 10_000_000),
        default: 100_000,
        reload: 'restart',
      }),
      journalBytesMax: setting({
        key: 'journal.max_bytes',
        description: 'Maximum size of the journal, in bytes.',
        schema: integer(65_536, 4_294_967_296),
        default: 64 * 1024 * 1024,
        reload: 'restart',
      }),
    },
  ),
};
