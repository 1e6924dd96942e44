/** The form that plans maintenance for a website, device, cron job, host or site, or pauses it. */
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { announcementLengthMax } from '../../../proto/schema/constants.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { parseDuration } from '../../../proto/text/duration.ts';
import type { PublishedEntries } from '../../api/http/notify/silences-schemas.ts';
import { request } from '../data/api.ts';
import { usePolled } from '../data/polled.ts';
import { mayEdit, mayMaintain } from '../data/rights.ts';
import { reloadSilences } from '../data/silences.ts';
import { agentNowWallMs } from '../data/status.ts';
import { duration } from '../edit/forms.ts';
import { browserZone, weeklyFrom } from '../text/plans.ts';
import { NameField, rememberName } from './actions.tsx';

const dayMs = 24 * 3_600_000;
const timedWays = { now: 'Now', later: 'Later', weekly: 'Every week' };
type Way = keyof typeof timedWays | 'endless';

const pause = {
  label: 'Pause until I resume',
  effect:
    'No messages, and the uptime does not fall. If it is on the status page, it shows as “Not monitored”.',
};
const usualEffect =
  'No messages, and the uptime does not fall. If it is on the status page, it shows as “Maintenance”.';
/** Maintenance without an end is maintenance mode, which differs between the kinds of nodes. */
const endless = {
  target: pause,
  job: pause,
  site: { label: 'Until I end it', effect: usualEffect },
  host: { label: 'Until I end it, and out of DNS', effect: `${usualEffect} The host's services leave DNS.` },
};

interface Props {
  readonly node: ListedNode;
  /** Starts maintenance without an end. Undefined if that is not possible. */
  readonly startEndless: ((reason: string, by: string) => Promise<void>) | undefined;
  onDone(): void;
}

/** Returns the times of the silence, or the name of a field and what is wrong with it. */
function timesOf(way: Way, start: string, length: string) {
  const first = new Date(start);
  const parsed = parseDuration(duration(length));
  const [ms, daysMax] = [parsed.ok ? parsed.ms : 0, way === 'weekly' ? 6 : 366];
  if (way !== 'now' && !(first.getFullYear() <= 9999))
    return { field: 'start', text: 'Enter a date and a time.' };
  if (ms < 1_000 || ms > daysMax * dayMs)
    return { field: 'length', text: `Enter a length such as 30 min or 2 h, of at most ${daysMax} days.` };
  if (way === 'later' && first.getTime() + ms <= agentNowWallMs.value)
    return { field: 'start', text: 'This time is over already.' };
  return {
    For: duration(length),
    ...(way !== 'now' && { Start: first.toISOString() }),
    ...(way === 'weekly' && weeklyFrom(first)),
  };
}

export function MaintenanceForm({ node, startEndless, onDone }: Props) {
  const [way, setWay] = useState<Way>(mayMaintain.value ? 'now' : 'endless');
  const [isAnnounced, setAnnounced] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [typed, setTyped] = useState({ start: '', length: '2 h', reason: '', announcement: '' });
  const [mistake, setMistake] = useState({ field: '', text: '' });
  const [affected] = usePolled<PublishedEntries>(
    `/v1/status/affected/${encodeURIComponent(node.Name)}`,
    60_000,
  );
  const id = useId();
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => form.current!.querySelector<HTMLElement>('[aria-invalid=true]')?.focus(), [mistake]);
  const entries = mayEdit.value && way !== 'endless' && typeof affected === 'object' ? affected.Entries : [];
  const announces = isAnnounced && entries.length > 0;
  const ways = {
    ...(mayMaintain.value && timedWays),
    ...(startEndless && { endless: endless[node.Kind].label }),
  };

  const save = async (By: string) => {
    const [reason, Announcement] = [typed.reason.trim(), announces ? typed.announcement.trim() : ''];
    if (way === 'endless') return startEndless?.(reason, By);
    const times = timesOf(way, typed.start, typed.length);
    if (times.field !== undefined) return times;
    if (announces && Announcement === '')
      return { field: 'announcement', text: 'Enter what customers should read.' };
    const match = { [node.Kind === 'site' ? 'Site' : 'Node']: node.Name };
    const body = {
      ...match,
      ...times,
      Maintenance: true,
      Reason: reason || 'planned work',
      By,
      Announcement,
    };
    await request('/v1/silences', { method: 'PUT', body });
    return reloadSilences();
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    const wrong = await save(rememberName(new FormData(form.current!))).catch(({ message }: Error) => ({
      field: /^Invalid Start|over already/.test(message)
        ? 'start'
        : /announcement/i.test(message)
          ? 'announcement'
          : '',
      text: `That failed: ${message}`,
    }));
    setBusy(false);
    if (wrong) setMistake(wrong);
    else onDone();
  };
  const field = (name: keyof typeof typed, label: string, hint: string, more: object = {}) => {
    const Input = name === 'announcement' ? 'textarea' : 'input';
    const onInput = ({ currentTarget }: { currentTarget: { value: string } }) =>
      setTyped((before) => ({ ...before, [name]: currentTarget.value }));
    return (
      <div class="field">
        <label for={id + name}>{label}</label>
        <Input
          id={id + name}
          value={typed[name]}
          onInput={onInput}
          aria-invalid={mistake.field === name}
          aria-describedby={`${id + name}-help`}
          {...more}
        />
        <small id={`${id + name}-help`} class="quiet">
          {mistake.field === name && <strong class="bad">{mistake.text}</strong>}
          {mistake.field !== name && hint}
        </small>
      </div>
    );
  };
  return (
    <form class="plan" ref={form} onSubmit={submit} autocomplete="off">
      <fieldset>
        <legend>When</legend>
        {Object.entries(ways).map(([value, label]) => (
          <label key={value}>
            <input type="radio" name="way" checked={way === value} onInput={() => setWay(value as Way)} />{' '}
            {label}
          </label>
        ))}
      </fieldset>
      <p class="quiet">
        {way === 'endless'
          ? endless[node.Kind].effect
          : `${usualEffect} What still fails at the end is notified.`}
      </p>
      {way === 'later' &&
        field('start', 'Start', `In your time zone, ${browserZone}.`, { type: 'datetime-local' })}
      {way === 'weekly' &&
        field('start', 'First start', `Repeats on that weekday, at that time in ${browserZone}.`, {
          type: 'datetime-local',
        })}
      {way !== 'endless' && field('length', 'Length', 'Such as 30 min, 2 h or 1 day.')}
      {field('reason', 'Reason', 'For your colleagues. It is never published.', { maxLength: 500 })}
      {entries.length > 0 && (
        <label>
          <input type="checkbox" checked={isAnnounced} onInput={() => setAnnounced(!isAnnounced)} /> Announce
          it on the status page, for {entries.join(', ')}
        </label>
      )}
      {announces &&
        field(
          'announcement',
          'Text for customers',
          'The status page shows it from now until the work ends, with the times.',
          { maxLength: announcementLengthMax, rows: 3 },
        )}
      <NameField />
      <button type="submit" class="primary">
        {way === 'endless' && endless[node.Kind] === pause
          ? 'Pause'
          : `${way === 'later' || way === 'weekly' ? 'Plan' : 'Start'} maintenance`}
      </button>
      <output class="outcome bad">{mistake.field === '' && mistake.text}</output>
    </form>
  );
}
