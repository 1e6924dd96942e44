import { useState } from 'preact/hooks';
import type { NotifyStatus } from '../../../proto/schema/api/notify.ts';
import { FieldInput } from './field.tsx';
import { mistakesOf, putHeartbeat } from './requests.ts';

const field = { label: 'Heartbeat URL', keys: [], placeholder: 'https://hc-ping.com/…' };

export function Heartbeat({ status, reload }: { status: NotifyStatus; reload(): void }) {
  const [edit, setEdit] = useState<string>();
  const [outcome, setOutcome] = useState<{ text?: string; mistake?: string }>({});
  const url = edit ?? (status.Heartbeat ? '(hidden)' : '');
  const send = async (isTest: boolean) => {
    setOutcome({ text: 'One moment …' });
    try {
      await putHeartbeat(url, isTest);
      if (isTest) return setOutcome({ text: 'The request was accepted.' });
      setOutcome({ text: url.trim() === '' ? 'There is no heartbeat now.' : 'The heartbeat is saved.' });
      setEdit(url.trim() && '(hidden)');
      reload();
    } catch (error) {
      setOutcome({ mistake: mistakesOf(error)[0]!.Message.replaceAll('`', '') });
    }
  };
  const onInput = (text: string) => {
    setEdit(text);
    setOutcome({});
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void send(false);
  };
  return (
    <section>
      <h2>Heartbeat</h2>
      <form class="definition" onSubmit={submit}>
        <p class="quiet">
          If all servers die, rollcall cannot tell you. So it requests a URL of an outside service, such as
          healthchecks.io, by default every minute. That service tells you when the requests stop.
        </p>
        {status.HeartbeatError && <p class="banner warn">{status.HeartbeatError}</p>}
        {status.Heartbeat === 'file' ? (
          <p>The heartbeat is defined in a file.</p>
        ) : (
          <>
            <FieldInput field={field} text={url} mistake={outcome.mistake ?? ''} onInput={onInput} />
            <p class="actions">
              <button type="submit" class="primary">
                Save
              </button>
              <button type="button" onClick={() => send(true)}>
                Test
              </button>
              <output>{outcome.text}</output>
            </p>
          </>
        )}
      </form>
    </section>
  );
}
