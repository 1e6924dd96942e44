/** The form that plans or changes maintenance, or pauses one website, device, cron job, host or site. */

import { useRef } from 'preact/hooks';
import { announcementLengthMax } from '../../../proto/schema/constants.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { durationText, parseDuration } from '../../../proto/time/duration.ts';
import { Calendar } from '../../../proto/time/period.ts';
import type { ApiSilence, PublishedEntries } from '../../api/http/notify/silences-schemas.ts';
import { useForm } from '../action/form.tsx';
import { refusal } from '../action/mistakes.ts';
import { author, randomId, request } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { mayEdit, mayMaintain } from '../data/rights.ts';
import { silencesPath } from '../data/silences.ts';
import { agentNowWallMs } from '../data/status.ts';
import { Switch } from '../edit/field.tsx';
import { duration, list, zoneInput } from '../edit/forms.ts';
import { NodePicker } from '../edit/node-picker.tsx';
import { href } from '../route.ts';
import { browserZone, isWeekly, weeklyFrom } from '../text/plans.ts';
import { inputTime } from '../text/time.ts';
import { type Plan, plansIn, savePlan, subjectOfPlan } from './plans.ts';

const dayMs = 24 * 3_600_000;
const timedWays = { now: 'Now', later: 'Later', weekly: 'Every week' };
/** `kept` stands for the times of a stored plan that the form cannot show, such as every day. */
type Way = keyof typeof timedWays | 'endless' | 'kept';

const pause = {
  label: 'Pause until I resume',
  effect:
    'No messages, and the uptime does not fall. If it is on the status page, it shows as “Not monitored”.',
};
const usualEffect =
  'No messages, and the uptime does not fall. If it is on the status page, it shows as “Maintenance”. So does a website that depends on it and fails meanwhile.';
/** Maintenance without an end is maintenance mode, which differs between the kinds of nodes. */
const endless = {
  target: pause,
  job: pause,
  site: { label: 'Until I end it', effect: usualEffect },
  host: { label: 'Until I end it, and out of DNS', effect: `${usualEffect} The host's services leave DNS.` },
};

interface Props {
  /** Without a node, the form asks what is maintained. */
  readonly node?: ListedNode;
  /** The plan to change. */
  readonly plan?: Plan | undefined;
  /** Starts maintenance of `node` without an end. Undefined if that is not possible. */
  readonly startEndless?: ((reason: string, by: string) => Promise<void>) | undefined;
  onDone(): void;
}

function textsOf(plan: Plan | undefined) {
  const {
    For = '2h',
    Cron = '',
    Start = '',
    Next = '',
    Timezone,
    Reason = '',
    Announcement = '',
  } = plan?.[0] ?? {};
  const parsed = parseDuration(For);
  const way: Way = plan === undefined ? 'now' : Cron === '' ? 'later' : isWeekly(Cron) ? 'weekly' : 'kept';
  const isRound = parsed.ok && parsed.ms % (parsed.ms < dayMs ? 60_000 : 3_600_000) === 0;
  const zone = Timezone || browserZone;
  return {
    What: plan?.map((each) => subjectOfPlan(each).name).join(', ') ?? '',
    When: way,
    Start: inputTime(Cron ? Next : Start, zone),
    'Time zone': zone,
    Length: isRound ? durationText(parsed.ms) : For,
    Reason,
    'Text for customers': Announcement,
  };
}

/** Returns the entries of the status page that work on these nodes affects. */
function useAffected(names: readonly string[]): string[] {
  const readOne = (name: string) =>
    request<PublishedEntries>(`/v1/status/affected/${encodeURIComponent(name)}`).catch(() => ({
      Entries: [],
    }));
  const found = useLive(names.join(), { everyMs: 600_000, read: () => Promise.all(names.map(readOne)) });
  return [...new Set(found?.flatMap(({ Entries }) => Entries))];
}

export function MaintenanceForm({ node, plan: opened, startEndless, onDone }: Props) {
  /** The ids of the silences that this form adds, by the names of their subjects. */
  const ids = useRef(new Map<string, string>()).current;
  const idOf = (name: string) => ids.getOrInsertComputed(name, () => randomId().slice(0, 8));
  const form = useForm<Plan>({
    stored: opened,
    textsOf,
    readNewest: async (stored) => {
      const own = [...(stored ?? []).map(({ ID }) => ID), ...ids.values()];
      const all = own.length === 0 ? [] : await request<ApiSilence[]>(silencesPath);
      return plansIn(all).find((each) => each.some(({ ID }) => own.includes(ID)));
    },
    changeText: ([{ By }]) => `${By} has changed this plan`,
    version: node?.Maintenance,
  });
  const { stored: plan, text } = form;
  const first = textsOf(plan);
  const nodes = useRef(new Map<string, Pick<ListedNode, 'Title' | 'Kind'>>()).current;
  for (const { name, title, isSite } of plan?.map(subjectOfPlan) ?? [])
    if (!nodes.has(name)) nodes.set(name, { Title: title, Kind: isSite ? 'site' : 'target' });
  const names = node ? [node.Name] : list(text('What'));
  const way = mayMaintain.value ? (text('When') as Way) : 'endless';
  const [hasStart, repeats] = [way === 'later' || way === 'weekly', way === 'weekly' || way === 'kept'];
  const entries = useAffected(names);
  const wasAnnounced = first['Text for customers'] !== '';
  const offersAnnouncement = way !== 'endless' && (wasAnnounced || (mayEdit.value && entries.length > 0));
  const announces = offersAnnouncement && Boolean(form.edits.Announce ?? wasAnnounced);
  const withoutEnd = node && endless[node.Kind];
  const ways = {
    ...(first.When === 'kept' && { kept: 'As planned' }),
    ...(mayMaintain.value && timedWays),
    ...(plan?.[0].ActiveUntil && { later: 'Once' }),
    ...(startEndless && { endless: withoutEnd?.label }),
  };

  const timesOf = (before: ApiSilence | undefined) => {
    const [For, zone] = [duration(text('Length')), repeats ? text('Time zone') : browserZone];
    const [parsed, daysMax] = [parseDuration(For), way === 'weekly' ? 6 : 366];
    if (!parsed.ok || parsed.ms < 1_000 || parsed.ms > daysMax * dayMs)
      throw refusal(`Enter a length such as 30 min or 2 h, of at most ${daysMax} days.`, 'Length');
    const { Start, Cron, End } = (way === first.When && before) || {};
    // A plan that follows the cluster goes on doing so, unless its zone is changed.
    const Timezone = before?.InClusterZone && zone === before.Timezone ? '' : zone;
    // A start that was not changed keeps its seconds, and a running time goes on.
    if (Start && (way === 'kept' || (text('Start') === first.Start && zone === first['Time zone'])))
      return { For, Start, Cron, End, Timezone: Cron && Timezone };
    if (!hasStart) return { For };
    const startMs = new Calendar(zone).parse(text('Start'), 0);
    if (startMs === null) throw refusal('Enter a date and a time.', 'Start');
    if (way === 'later' && startMs + parsed.ms <= agentNowWallMs.value)
      throw refusal('This time is over already.', 'Start');
    if (before?.ActiveUntil && startMs > agentNowWallMs.value)
      throw refusal('A later start would end the maintenance that is running. End it first.', 'Start');
    const weekly = repeats && { Cron: weeklyFrom(text('Start')), Timezone, End };
    return { For, Start: new Date(startMs).toISOString(), ...weekly };
  };
  const save = async (before: Plan | undefined) => {
    if (way === 'endless') return startEndless?.(text('Reason'), author()).then(() => onDone);
    if (announces && !mayEdit.value && names.some((name) => !list(first.What).includes(name)))
      throw refusal('Only an editor can add to announced work. Plan the rest separately.');
    const subjects = names.map((name) => ({ name, isSite: (node ?? nodes.get(name))?.Kind === 'site' }));
    const Announcement = announces ? text('Text for customers') : '';
    const fields = {
      ...timesOf(plan?.[0]),
      Reason: text('Reason') || 'planned work',
      By: author(),
      Announcement,
    };
    await savePlan(subjects, fields, before ?? [], idOf);
    return onDone;
  };
  const startHint = repeats
    ? 'It repeats on that weekday, at that time.'
    : `In your time zone, ${browserZone}.`;
  return form.view(
    <>
      {!node && (
        <NodePicker
          {...form.propsOf({ label: 'What', hint: 'Choose one or more.', isRequired: true })}
          nodes={nodes}
        />
      )}
      <fieldset class="switches">
        <legend>When</legend>
        {Object.entries(ways).map(([value, label]) => (
          <label key={value} class="switch">
            <input type="radio" name="way" checked={way === value} onInput={() => form.set('When', value)} />
            {label}
          </label>
        ))}
        <small class="quiet">
          {way === 'endless' ? withoutEnd?.effect : `${usualEffect} What still fails at the end is notified.`}
        </small>
      </fieldset>
      {hasStart && form.input({ label: 'Start', hint: startHint, input: 'time', isRequired: true })}
      {repeats &&
        form.input({
          label: 'Time zone',
          hint: 'In which the time repeats.',
          isRequired: true,
          ...zoneInput,
        })}
      {way !== 'endless' && form.input({ label: 'Length', hint: 'Such as 30 min, 2 h or 1 day.' })}
      {form.input({ label: 'Reason', hint: 'For your colleagues. It is never published.', input: 'prose' })}
      {offersAnnouncement && mayEdit.value && (
        <Switch isOn={announces} onChange={(isOn) => form.set('Announce', isOn ? 'true' : '')}>
          Announce it on the status page{entries.length > 0 && `, for ${entries.join(', ')}`}
        </Switch>
      )}
      {announces &&
        mayEdit.value &&
        form.input({
          label: 'Text for customers',
          hint: 'The status page shows it from now until the work ends, with the times.',
          input: 'lines',
          isRequired: true,
          lengthMax: announcementLengthMax,
        })}
      {form.nameInput()}
    </>,
    plan
      ? 'Save'
      : way === 'endless' && withoutEnd === pause
        ? 'Pause'
        : `${hasStart ? 'Plan' : 'Start'} maintenance`,
    save,
    !node && <a href={href('maintenance')}>Back</a>,
  );
}
