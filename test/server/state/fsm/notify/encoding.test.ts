import { expect, test } from 'vitest';
import { type Command, encodeCommand, readCommand } from '../../../../../server/state/fsm/command.ts';
import type { ToldAlert } from '../../../../../server/state/fsm/notify/incidents.ts';
import type { SubscriberUpdate } from '../../../../../server/state/fsm/notify/subscriber-updates.ts';

const alert = {
  node: 'web-1',
  service: 'shop-1',
  check: 'http',
  name: 'Home page',
  status: 'stale',
  output: 'HTTP 503',
  sinceWallMs: 1,
  resolvedWallMs: 2,
  labels: { team: 'web' },
  offset: 3,
};
const told: ToldAlert = {
  key: 'web-1/http',
  problem: '3-abc',
  alert,
  severity: 'critical',
  current: 'warning',
  changedClusterMs: Number.POSITIVE_INFINITY,
  notifiedClusterMs: 4,
  notifiedOffset: 5,
  isAcknowledged: true,
  flapping: 'lasting',
  notifiesEnd: false,
};
// `Required` makes the type check fail when a new optional field is missing here.
const fullAlert: Required<ToldAlert['alert']> = {
  ...alert,
  serviceName: 'shop',
  healthyMs: 0,
  isDurationUncertain: false,
  host: 'web-2',
  resultCause: { kind: 'job-failed', exitCode: 3 },
};
const fullTold: Required<ToldAlert> = {
  ...told,
  alert: fullAlert,
  number: 2,
  earlierHealthyMs: -6,
  commentOffset: 8,
  warning: { endsAfterMs: 7, findings: ['0a1b2c3d'], addedClusterMs: null },
};

const subject: NonNullable<SubscriberUpdate['subject']> = {
  Node: 'web-1',
  Service: 'shop-1',
  ServiceName: 'shop',
  Check: 'http',
  Evidence: {
    ID: '3-abc',
    Kind: 'check',
    Since: '2026-12-30T09:00:00.000Z',
    Tags: ['v1'],
    Labels: { team: 'web' },
  },
};
const announcement: Required<SubscriberUpdate> = {
  name: 'alert 7',
  subject,
  To: 'critical',
  Output: 'HTTP 503',
  Suppressed: 'silence: upgrade',
  ObservedAt: '2026-12-30T09:00:01.000Z',
  Title: 'shop is down',
};

test('notify.store is read from the Raft log as it was written, with and without its optional fields', () => {
  const command: Command = {
    wallMs: 1,
    clusterMs: 2,
    idempotencyKey: null,
    body: {
      kind: 'notify.store',
      rows: [
        ['position', '', { offset: 3, sequence: 1 }],
        [
          'incidents',
          'chat/7',
          {
            id: '7',
            alerts: [told, 0, fullTold, { ...told, alert: fullAlert }, { ...fullTold, alert }],
          } as never,
        ],
        ['queued', '1', null],
      ],
      receipts: [['chat/7', { acceptedNumber: 1, places: ['a'] }]],
      updates: [
        announcement,
        { ...announcement, subject: null },
        {
          ...announcement,
          subject: { ...subject, Evidence: { ...subject.Evidence, Affects: [] } },
        },
        { ...announcement, subject: { ...subject, Evidence: { ...subject.Evidence, Services: ['shop'] } } },
      ],
    },
  };
  expect(readCommand(encodeCommand(command))).toStrictEqual(command);
});
