/** What an operator can do from the page: run a check, silence it, and start or end maintenance. */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { causeOf } from '../../../proto/text/check-output.ts';
import type { AddedSilence } from '../../api/http/notify/silences-schemas.ts';
import type { NodeCheckRun } from '../../api/http/ui/node-actions-schemas.ts';
import { request, userKey } from '../data/api.ts';
import { mayChangeNodes, mayMaintain, maySilence, userName } from '../data/rights.ts';
import { reloadSilences } from '../data/silences.ts';
import { formatTime } from '../text/time.ts';

const lengths = {
  '30m': '30 minutes',
  '1h': '1 hour',
  '2h': '2 hours',
  '8h': '8 hours',
  '24h': '1 day',
  '168h': '1 week',
};

interface Target {
  readonly node?: string;
  readonly service?: string;
  readonly check?: string;
}

interface ActionsProps extends Target {
  /** Whether to offer the button that runs the check now. */
  readonly canRun?: boolean;
  /** Whether the node or service instance is in maintenance. If undefined, no maintenance button is shown. */
  readonly isMaintained?: boolean;
  /** Whether the host's agent, which keeps the maintenance mode, is away. A silence is offered instead. */
  readonly isAgentAway?: boolean;
  /** Service id, for the maintenance of one instance. */
  readonly serviceId?: string;
}

export function Actions({
  canRun = false,
  isMaintained,
  isAgentAway = false,
  serviceId = '',
  ...target
}: ActionsProps) {
  const [form, setForm] = useState<'silence' | 'maintenance' | null>(null);
  const [outcome, setOutcome] = useState('');
  if (!maySilence.value) return null;
  const attempt = async (busy: string, work: () => Promise<string>) => {
    setOutcome(busy);
    setOutcome(await work().catch((error: Error) => `That failed: ${error.message}`));
  };
  const { node = '', check = '' } = target;
  const run = () =>
    attempt('Running …', async () => {
      const path = `/v1/health/run/${encodeURIComponent(node)}?${new URLSearchParams({ check })}`;
      const answer = await request<NodeCheckRun>(path, { method: 'PUT', timeoutMs: 70_000 });
      return `${answer.RollcallStatus} after ${answer.DurationMs} ms: ${causeOf(answer.Output).slice(0, 500)}`;
    });
  const setMaintenance = (enable: boolean, reason: string, length = '') =>
    attempt('One moment …', async () => {
      const query = new URLSearchParams({ enable: `${enable}`, service: serviceId, reason });
      if (length !== '') query.set('for', length);
      await request(`/v1/health/maintenance/${encodeURIComponent(node)}?${query}`, { method: 'PUT' });
      return enable ? 'Maintenance has started.' : 'Maintenance has ended.';
    });
  const silence = (fields: Fields) =>
    attempt('One moment …', async () => {
      const match = { Node: node, Service: target.service ?? '', Check: check };
      const body = { ...match, For: fields.length, Reason: fields.reason, By: fields.by };
      const stored = await request<AddedSilence>('/v1/silences', { method: 'PUT', body });
      await reloadSilences();
      return `Silenced until ${formatTime(Date.parse(stored.ActiveUntil), Date.now())}.`;
    });
  const toggle = (name: 'silence' | 'maintenance') => setForm(form === name ? null : name);
  return (
    <div class="actions">
      {mayChangeNodes.value && canRun && (
        <button type="button" onClick={run}>
          Run now
        </button>
      )}
      <button type="button" aria-expanded={form === 'silence'} onClick={() => toggle('silence')}>
        Silence …
      </button>
      {mayMaintain.value && isMaintained === true && !isAgentAway && (
        <button type="button" onClick={() => setMaintenance(false, '')}>
          End maintenance
        </button>
      )}
      {mayMaintain.value && isMaintained === false && (
        <button type="button" aria-expanded={form === 'maintenance'} onClick={() => toggle('maintenance')}>
          Maintenance …
        </button>
      )}
      {form === 'maintenance' && isAgentAway && (
        <p class="outcome">
          Maintenance of a host needs its agent, and the agent of {node} does not respond. A silence stops the
          notifications too.
        </p>
      )}
      {form !== null && (
        <ReasonForm
          key={form}
          kind={isAgentAway ? 'silence' : form}
          onSubmit={(fields) => {
            setForm(null);
            void (form === 'silence' || isAgentAway
              ? silence(fields)
              : setMaintenance(
                  true,
                  fields.by === '' ? fields.reason : `${fields.reason} (${fields.by})`,
                  fields.length,
                ));
          }}
        />
      )}
      <output class="outcome">{outcome}</output>
    </div>
  );
}

/** Says why a node or service is in maintenance, and until when. */
export function MaintenanceBanner({ of }: { of: { Maintenance: string | null; MaintenanceUntil?: string } }) {
  if (of.Maintenance === null) return null;
  const until = of.MaintenanceUntil && ` until ${formatTime(Date.parse(of.MaintenanceUntil), Date.now())}`;
  return (
    <p class="banner">
      In maintenance{until}: {of.Maintenance}
    </p>
  );
}

/** A button that sends a change to the agent, and shows the error if the request fails. */
export function ChangeButton({
  change,
  children,
}: {
  change: () => Promise<void>;
  children: ComponentChildren;
}) {
  const [error, setError] = useState('');
  if (!maySilence.value) return null;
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

/** Asks for the user's name, unless the token has one. */
export function NameField() {
  if (userName.value !== '') return <input type="hidden" name="by" value={userName.value} />;
  return (
    <label>
      Your name{' '}
      <input name="by" required maxLength={100} defaultValue={localStorage.getItem(userKey) ?? ''} />
    </label>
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
  const [length, setLength] = useState('2h');
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    onSubmit({ reason: String(data.get('reason') ?? '').trim(), by: rememberName(data), length });
  };
  return (
    <form onSubmit={submit}>
      <label>
        For{' '}
        <select name="length" value={length} onChange={(event) => setLength(event.currentTarget.value)}>
          {Object.entries(lengths).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
          {kind === 'maintenance' && <option value="">as long as nobody ends it</option>}
        </select>
      </label>
      <label>
        Reason <input name="reason" required maxLength={500} />
      </label>
      <NameField />
      <button type="submit">{kind === 'silence' ? 'Silence' : 'Start maintenance'}</button>
    </form>
  );
}
