/** The sample notification of `rollcall notify test` and of the web page, which the leader or the command itself sends. */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import type { Notification, Receiver } from '../notification.ts';
import { type Content, renderText, renderTitle, type Templates } from '../word/templates.ts';

interface Sample {
  /** A random id, so that no receiver takes the sample for a repetition. */
  readonly id: string;
  readonly node: string;
  readonly by: string;
  readonly severity: Notification['severity'];
  /** Whether to send the end of the problem too, if the receiver has accepted its start. */
  readonly resolve: boolean;
  readonly templates: Templates;
  readonly pageUrl: string;
  readonly timezone?: string | undefined;
}

/** Makes one attempt for each message of the sample, and returns the answers. */
export async function sendSample(
  receiver: Receiver,
  type: ReceiverConfig['type'],
  sample: Sample,
  clock: Pick<Clock, 'wallMs'>,
  signal: AbortSignal,
): Promise<SampleResult[]> {
  const send = async (notification: Notification) => {
    const result = await receiver.send(notification, signal);
    const Delivered = result.kind === 'delivered';
    const Answer = Delivered ? result.detail : result.reason;
    return { Receiver: receiver.name, Type: type, Title: notification.title, Delivered, Answer };
  };
  const first = firingSample(receiver.name, sample, clock.wallMs());
  const result = await send(first);
  if (!result.Delivered || !sample.resolve) return [result];
  return [result, await send(resolvedSample(first, sample.templates, clock.wallMs()))];
}

/** Says which receiver an unknown name may mean, or which receivers exist. */
export function receiverHint(name: string, receivers: readonly ReceiverConfig[]): string {
  const names = receivers.map((each) => each.name);
  const near = suggest(name, names);
  return near === undefined ? `there is ${names.join(', ') || 'none'}` : `did you mean "${near}"?`;
}

function firingSample(
  receiver: string,
  { id, node, by, severity, templates, pageUrl, timezone }: Sample,
  nowWallMs: number,
): Notification {
  const content = {
    receiver,
    incident: `test-${id}`,
    number: 1,
    kind: 'test',
    severity,
    alerts: [
      {
        node,
        service: '',
        check: 'notify-test',
        name: 'Sample',
        status: severity === 'info' ? 'passing' : severity,
        output: `${by} has sent this to test the receiver ${receiver}. Nothing is wrong.`,
        sinceWallMs: nowWallMs,
        resolvedWallMs: null,
        labels: {},
        offset: 0,
      },
    ],
    total: 1,
    timezone,
    url: pageUrl,
    ackUrl: '',
  } as const;
  return withTexts(content, templates, nowWallMs);
}

function withTexts(content: Content, templates: Templates, atWallMs: number): Notification {
  return {
    ...content,
    key: `test/${content.receiver}/${content.incident}/${content.number}`,
    title: renderTitle(content, templates, atWallMs),
    text: renderText(content, templates, atWallMs),
  };
}

function resolvedSample(
  { title: _, text: __, key: ___, ...before }: Notification,
  templates: Templates,
  nowWallMs: number,
): Notification {
  const alerts = before.alerts.map((alert) => ({ ...alert, status: 'passing', resolvedWallMs: nowWallMs }));
  return withTexts({ ...before, number: 2, kind: 'resolved', alerts }, templates, nowWallMs);
}
