/** The form that plans or changes maintenance, or pauses one website, device, cron job, host or site. */

import { useRef } from 'preact/hooks';
import { announcementLengthMax } from '../../../proto/schema/constants.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { zoneError } from '../../../proto/time/zone-names.ts';
import type { ApiSilence, PublishedEntries } from '../../api/http/notify/silences-schemas.ts';
import { useForm } from '../action/form.tsx';
import { refusal } from '../action/mistakes.ts';
import { author, randomId, request } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { mayEdit, mayMaintain } from '../data/rights.ts';
import { silencesPath } from '../data/silences.ts';
import { agentNowWallMs } from '../data/status.ts';
import { Switch } from '../edit/field.tsx';
import { list, zoneInput } from '../edit/forms.ts';
import { NodePicker } from '../edit/node-picker.tsx';
import { href } from '../route.ts';
import { formatDateTime } from '../text/time.ts';
import { type Plan, plansIn, savePlan, subjectOfPlan } from './plans.ts';
import { type TimeTexts, timesOf, timeTextsOf } from './times.ts';

const timedWays = { now: 'Now', later: 'Later', weekly: 'Every week' };
type Way = TimeTexts['When'] | 'endless';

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
  return {
    What: plan?.map((each) => subjectOfPlan(each).name).join(', ') ?? '',
    ...timeTextsOf(plan?.[0]),
    Reason: plan?.[0].Reason ?? '',
    'Text for customers': plan?.[0].Announcement ?? '',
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

  const typedTimes = (When: TimeTexts['When']) => {
    const texts = { When, Start: text('Start'), 'Time zone': text('Time zone'), Length: text('Length') };
    return timesOf(texts, plan?.[0], agentNowWallMs.value);
  };
  const shownTimes = way === 'endless' || zoneError(text('Time zone')) ? {} : typedTimes(way);
  const save = async (before: Plan | undefined) => {
    if (way === 'endless') return startEndless?.(text('Reason'), author()).then(() => onDone);
    if (announces && !mayEdit.value && names.some((name) => !list(first.What).includes(name)))
      throw refusal('Only an editor can add to announced work. Plan the rest separately.');
    const subjects = names.map((name) => ({ name, isSite: (node ?? nodes.get(name))?.Kind === 'site' }));
    const Announcement = announces ? text('Text for customers') : '';
    const times = typedTimes(way);
    if ('mistake' in times) throw refusal(times.mistake, times.label);
    const fields = {
      ...times.fields,
      Reason: text('Reason') || 'planned work',
      By: author(),
      Announcement,
    };
    await savePlan(subjects, fields, before ?? [], idOf);
    return onDone;
  };
  const last =
    plan?.[0].End && ` The last repetition begins before ${formatDateTime(Date.parse(plan[0].End))}.`;
  const startHint = repeats ? `It repeats on that weekday, at that time.${last || ''}` : '';
  const effectNow = (untilWallMs: number) => {
    const end = `ends on ${formatDateTime(untilWallMs)}`;
    if (!(Date.parse(plan?.[0].ActiveUntil ?? '') > agentNowWallMs.value))
      return `The start has passed, so the maintenance begins when you save, and ${end}.`;
    return `The maintenance that is running ${untilWallMs > agentNowWallMs.value ? end : 'ends when you save'}.`;
  };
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
      {(hasStart || repeats) &&
        form.input({
          label: 'Time zone',
          hint: repeats ? 'In which the time repeats.' : 'Of the start.',
          isRequired: true,
          ...zoneInput,
        })}
      {way !== 'endless' && form.input({ label: 'Length', hint: 'Such as 30 min, 2 h or 1 day.' })}
      {'untilWallMs' in shownTimes && (
        <p class="banner warn" role="status">
          {effectNow(Number(shownTimes.untilWallMs))}
        </p>
      )}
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
