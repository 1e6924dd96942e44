/** What an operator can do from the page: run a check, silence it, and start or end maintenance. */

import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { causeOf } from '../../../proto/wording/check-output.ts';
import type { NodeCheckRun } from '../../api/http/ui/node-actions-schemas.ts';
import { ActionButton } from '../action/action.tsx';
import { ignoreSecondClick } from '../action/double-click.ts';
import { useForm } from '../action/form.tsx';
import { author, change, type Params, withParams } from '../data/api.ts';
import { mayMaintain, mayOperate, maySilence } from '../data/rights.ts';
import { silencesPath } from '../data/silences.ts';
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
  /** The status of the check, if the page offers to run it now. */
  readonly runnable?: string | undefined;
  /** Why the service instance is in maintenance mode, or null. If undefined, the page has no button for that mode. */
  readonly maintenance?: string | null;
  /** Returns the form for the maintenance of a node. */
  readonly maintenanceForm?: ((close: () => void) => ComponentChildren) | undefined;
  /** The first buttons of the row. */
  readonly children?: ComponentChildren;
}

/** The parameters are `enable`, `service`, `reason` and `for`. */
export function setMaintenanceMode(node: string, params: Params): Promise<void> {
  return change(withParams(`/v1/health/maintenance/${encodeURIComponent(node)}`, params));
}

export function Actions({ runnable, maintenance, maintenanceForm, children, ...target }: ActionsProps) {
  const { node = '', service, check } = target;
  const [form, setForm] = useState<'silence' | 'maintenance' | null>(null);
  const row = useRef<HTMLDivElement>(null);
  if (!maySilence.value && !children) return null;
  const close = () => {
    row.current?.querySelector<HTMLElement>('[data-form][aria-expanded=true]')?.focus();
    setForm(null);
  };
  const run = async () => {
    const path = withParams(`/v1/health/run/${encodeURIComponent(node)}`, { check });
    const answer = await change<NodeCheckRun>(path, { timeoutMs: 70_000 });
    return `${answer.RollcallStatus} after ${answer.DurationMs} ms: ${causeOf(answer.Output).slice(0, 500)}`;
  };
  const toggle = (name: 'silence' | 'maintenance', label: string) => (
    <button
      type="button"
      data-form
      aria-expanded={form === name}
      onClick={() => {
        if (form !== name) ignoreSecondClick();
        setForm(form === name ? null : name);
      }}
    >
      {label}
    </button>
  );
  return (
    <div class="actions" ref={row}>
      {children}
      {mayOperate.value && runnable && (
        <ActionButton work={run} version={runnable}>
          Run now
        </ActionButton>
      )}
      {mayMaintain.value && typeof maintenance === 'string' && (
        <ActionButton work={() => setMaintenanceMode(node, { enable: false, service })} seen={maintenance}>
          End maintenance
        </ActionButton>
      )}
      {(maintenanceForm || (mayMaintain.value && maintenance === null)) &&
        toggle('maintenance', 'Maintenance …')}
      {maySilence.value && toggle('silence', 'Silence …')}
      {form === 'maintenance' && maintenanceForm
        ? maintenanceForm(close)
        : form !== null && <ReasonForm key={form} kind={form} {...{ target, maintenance, close }} />}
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

interface ReasonProps {
  readonly kind: 'silence' | 'maintenance';
  readonly target: Target;
  readonly maintenance: string | null | undefined;
  close(): void;
}

function ReasonForm({ kind, target: { node = '', service, check }, maintenance, close }: ReasonProps) {
  const isSilence = kind === 'silence';
  const form = useForm({ textsOf: () => ({ For: '2h' }), version: isSilence ? undefined : maintenance });
  const save = async () => {
    const [For, Reason, By] = [form.text('For'), form.text('Reason'), author()];
    const body = { Node: node, Service: service, Check: check, For, Reason, By };
    if (isSilence) await change(`${silencesPath}/${form.id.slice(0, 8)}`, { body });
    else await setMaintenanceMode(node, { enable: true, service, reason: `${Reason} (${By})`, for: For });
    return close;
  };
  return form.view(
    <>
      <p class="quiet">{effects[kind]}</p>
      {form.input({
        label: 'For',
        choices: { ...lengths, ...(!isSilence && { '': 'as long as nobody ends it' }) },
      })}
      {form.input({ label: 'Reason', input: 'prose', lengthMax: 500, isRequired: true })}
      {form.nameInput()}
    </>,
    isSilence ? 'Silence' : 'Start maintenance',
    save,
  );
}
