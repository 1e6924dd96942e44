/** What an operator can do from the page: run a check, silence it, and start or end maintenance. */

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { causeOf } from '../../../proto/wording/check-output.ts';
import type { AddedSilence } from '../../api/http/notify/silences-schemas.ts';
import type { NodeCheckRun } from '../../api/http/ui/node-actions-schemas.ts';
import { type Params, request, userKey, withParams } from '../data/api.ts';
import { mayMaintain, mayOperate, maySilence, userName } from '../data/rights.ts';
import { reloadSilences } from '../data/silences.ts';
import { FormButtons } from '../edit/buttons.tsx';
import { FieldInput } from '../edit/field.tsx';
import type { Field } from '../edit/forms.ts';
import { formatTime } from '../text/time.ts';

const lengths = {
  '30m': '30 minutes',
  '1h': '1 hour',
  '2h': '2 hours',
  '8h': '8 hours',
  '24h': '1 day',
  '168h': '1 week',
};

const effects = {
  silence: 'No messages. A failure still lowers the uptime, and the status page still shows it.',
  maintenance: 'No messages, and the instance leaves DNS. The uptime and the status page leave it out.',
};

interface Target {
  readonly node?: string;
  readonly service?: string;
  readonly check?: string;
}

interface ActionsProps extends Target {
  /** Whether to offer the button that runs the check now. */
  readonly canRun?: boolean;
  /** Whether the service instance is in maintenance mode. If undefined, the page has no button for that mode. */
  readonly isMaintained?: boolean;
  /** Returns the form for the maintenance of a node. */
  readonly maintenanceForm?: ((close: () => void) => ComponentChildren) | undefined;
  /** The first buttons of the row. */
  readonly children?: ComponentChildren;
}

/** The parameters are `enable`, `service`, `reason` and `for`. */
export function setMaintenanceMode(node: string, params: Params): Promise<void> {
  return request(withParams(`/v1/health/maintenance/${encodeURIComponent(node)}`, params), { method: 'PUT' });
}

export function Actions({
  canRun = false,
  isMaintained,
  maintenanceForm,
  children,
  node = '',
  service = '',
  check = '',
}: ActionsProps) {
  const [form, setForm] = useState<'silence' | 'maintenance' | null>(null);
  const [outcome, setOutcome] = useState('');
  const row = useRef<HTMLDivElement>(null);
  if (!maySilence.value && !children) return null;
  const close = () => {
    row.current?.querySelector<HTMLElement>('[data-form][aria-expanded=true]')?.focus();
    setForm(null);
  };
  const attempt = async (busy: string, work: () => Promise<string>) => {
    setOutcome(busy);
    setOutcome(await work().catch((error: Error) => `That failed: ${error.message}`));
  };
  const run = () =>
    attempt('Running …', async () => {
      const path = `/v1/health/run/${encodeURIComponent(node)}?${new URLSearchParams({ check })}`;
      const answer = await request<NodeCheckRun>(path, { method: 'PUT', timeoutMs: 70_000 });
      return `${answer.RollcallStatus} after ${answer.DurationMs} ms: ${causeOf(answer.Output).slice(0, 500)}`;
    });
  const setMaintenance = (fields: Fields | null) =>
    attempt('One moment …', async () => {
      const reason = fields ? `${fields.reason} (${fields.by})` : '';
      await setMaintenanceMode(node, { enable: fields !== null, service, reason, for: fields?.length });
      close();
      return fields ? 'Maintenance has started.' : 'Maintenance has ended.';
    });
  const silence = (fields: Fields) =>
    attempt('One moment …', async () => {
      const match = { Node: node, Service: service, Check: check };
      const body = { ...match, For: fields.length, Reason: fields.reason, By: fields.by };
      const stored = await request<AddedSilence>('/v1/silences', { method: 'PUT', body });
      close();
      await reloadSilences();
      return `Silenced until ${formatTime(Date.parse(stored.ActiveUntil), Date.now())}.`;
    });
  const toggle = (name: 'silence' | 'maintenance', label: string) => (
    <button
      type="button"
      data-form
      aria-expanded={form === name}
      onClick={() => setForm(form === name ? null : name)}
    >
      {label}
    </button>
  );
  return (
    <div class="actions" ref={row}>
      {children}
      {mayOperate.value && canRun && (
        <button type="button" onClick={run}>
          Run now
        </button>
      )}
      {mayMaintain.value && isMaintained === true && (
        <button type="button" onClick={() => setMaintenance(null)}>
          End maintenance
        </button>
      )}
      {(maintenanceForm || (mayMaintain.value && isMaintained === false)) &&
        toggle('maintenance', 'Maintenance …')}
      {maySilence.value && toggle('silence', 'Silence …')}
      {form === 'maintenance' && maintenanceForm
        ? maintenanceForm(close)
        : form !== null && (
            <ReasonForm key={form} kind={form} onSubmit={form === 'silence' ? silence : setMaintenance} />
          )}
      <output class="outcome">{outcome}</output>
    </div>
  );
}

/** Says why a node or service is in maintenance mode, and until when. */
export function MaintenanceBanner({
  of,
  isPaused = false,
  children,
}: {
  of: { Maintenance: string | null; MaintenanceUntil?: string };
  isPaused?: boolean;
  children?: ComponentChildren;
}) {
  if (of.Maintenance === null) return null;
  const until = of.MaintenanceUntil
    ? ` until ${formatTime(Date.parse(of.MaintenanceUntil), Date.now())}`
    : '';
  const text = isPaused
    ? `Paused: ${of.Maintenance}`.replace('Paused: Paused', 'Paused')
    : `In maintenance${until}: ${of.Maintenance}`;
  return (
    <p class="banner plan">
      <span>{text}</span>
      {children && <span>{children}</span>}
    </p>
  );
}

/** A button that sends a change to the agent, and shows the error if the request fails. */
export function ChangeButton({
  change,
  isAllowed = maySilence.value,
  children,
}: {
  change: () => Promise<void>;
  isAllowed?: boolean;
  children: ComponentChildren;
}) {
  const [error, setError] = useState('');
  if (!isAllowed) return null;
  const click = () => {
    setError('');
    change().catch(({ message }: Error) => setError(`That failed: ${message}`));
  };
  return (
    <>
      <button type="button" onClick={click}>
        {children}
      </button>{' '}
      <output class="outcome">{error}</output>
    </>
  );
}

/** A field that its form reads with `FormData`. The browser refuses to submit the form while it is empty. */
function RequiredInput({ initial = '', ...field }: Omit<Field, 'keys'> & { initial?: string }) {
  const [text, setText] = useState(initial);
  return (
    <FieldInput field={{ ...field, keys: [], isRequired: true }} text={text} mistake="" onInput={setText} />
  );
}

/** Asks for the user's name, unless the token has one. */
export function NameField() {
  if (userName.value !== '') return <input type="hidden" name="by" value={userName.value} />;
  return (
    <RequiredInput
      label="Your name"
      name="by"
      lengthMax={100}
      initial={localStorage.getItem(userKey) ?? ''}
    />
  );
}

/** Returns the name entered in `NameField`, and stores it as the default for the next form. */
export function rememberName(form: FormData): string {
  const name = String(form.get('by') ?? '').trim();
  localStorage.setItem(userKey, name);
  return name;
}

interface Fields {
  readonly reason: string;
  readonly by: string;
  readonly length: string;
}

function ReasonForm({
  kind,
  onSubmit,
}: {
  kind: 'silence' | 'maintenance';
  onSubmit: (fields: Fields) => void;
}) {
  const choices = { ...lengths, ...(kind === 'maintenance' && { '': 'as long as nobody ends it' }) };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    onSubmit({
      reason: String(data.get('reason') ?? '').trim(),
      by: rememberName(data),
      length: String(data.get('length')),
    });
  };
  return (
    <form class="definition" onSubmit={submit}>
      <p class="quiet">{effects[kind]}</p>
      <RequiredInput label="For" name="length" choices={choices} initial="2h" />
      <RequiredInput label="Reason" name="reason" input="prose" lengthMax={500} />
      <NameField />
      <FormButtons label={kind === 'silence' ? 'Silence' : 'Start maintenance'} />
    </form>
  );
}
