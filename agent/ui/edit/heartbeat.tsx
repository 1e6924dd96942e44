import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { useForm } from '../action/form.tsx';
import { mistakesOf, refusal } from '../action/mistakes.ts';
import { ask } from '../action/question.tsx';
import { ApiError, author, change, request, withParams } from '../data/api.ts';
import { sampleTimeoutMs } from './requests.ts';

const field = { label: 'Heartbeat URL', placeholder: 'https://hc-ping.com/…' };

export function Heartbeat({ status }: { status: NotifyStatus }) {
  const form = useForm({
    stored: status,
    textsOf: (stored) => ({ [field.label]: stored?.Heartbeat ? '(hidden)' : '' }),
    readNewest: () => request<NotifyStatus>('/v1/notify/status'),
  });
  const URL = form.text(field.label);
  const send = (test = '') =>
    change(withParams('/v1/notify/heartbeat', { by: author(), test }), {
      body: { URL },
      timeoutMs: sampleTimeoutMs,
    }).catch((error: unknown) => {
      const isOfUrl = error instanceof ApiError && error.status === 400;
      throw isOfUrl
        ? refusal(mistakesOf(error)[0]!.Message.replace(/^That failed: |`/g, ''), field.label)
        : error;
    });
  const save = async () => {
    if (URL === '' && status.Heartbeat)
      await ask({
        text: 'Without a heartbeat, nobody is notified if all servers die.',
        yes: 'Remove the heartbeat',
      });
    await send();
    form.reset();
    return URL === '' ? 'There is no heartbeat now.' : 'The heartbeat is saved.';
  };
  const test = () => send('true').then(() => 'The request was accepted.');
  return (
    <section>
      <h2>Heartbeat</h2>
      <p class="quiet">
        If all servers die, rollcall cannot notify you. So it requests a URL of an outside service, such as
        healthchecks.io, by default every minute. That service notifies you when the requests stop.
      </p>
      {status.HeartbeatError && <p class="banner warn">{status.HeartbeatError}</p>}
      {status.Heartbeat === 'file' ? (
        <p>The heartbeat is defined in a file.</p>
      ) : (
        form.view(
          form.input(field),
          'Save',
          save,
          <button type="button" onClick={() => form.run(test, 'Testing …')}>
            Test
          </button>,
        )
      )}
    </section>
  );
}
