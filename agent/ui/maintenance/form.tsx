/** The form that plans or changes maintenance, or pauses one website, device, cron job, host or site. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { durationText, parseDuration } from '../../../proto/time/duration.ts';
import type { PublishedEntries } from '../../api/http/notify/silences-schemas.ts';
import { request } from '../data/api.ts';
import { mayEdit, mayMaintain } from '../data/rights.ts';
import { agentNowWallMs } from '../data/status.ts';
import { FormButtons } from '../edit/buttons.tsx';
import { FieldInput, Switch, useMistakeFocus } from '../edit/field.tsx';
import { duration, type Field } from '../edit/forms.ts';
import { NodePicker } from '../edit/node-picker.tsx';
import { NameField, rememberName } from '../parts/actions.tsx';
import { href } from '../route.ts';
import { browserZone, isWeekly, weeklyFrom } from '../text/plans.ts';
import { inputTime } from '../text/time.ts';
import { type Plan, type Subject, savePlan, subjectOfNode, subjectOfPlan } from './plans.ts';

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

/** Returns the times of the silence, or the name of a field and what is wrong with it. */
function timesOf(way: Way, start: string, length: string) {
  const first = new Date(start);
  const hasStart = way === 'later' || way === 'weekly';
  const parsed = parseDuration(duration(length));
  const [ms, daysMax] = [parsed.ok ? parsed.ms : 0, way === 'weekly' ? 6 : 366];
  if (hasStart && !(first.getFullYear() <= 9999)) return { field: 'start', text: 'Enter a date and a time.' };
  if (ms < 1_000 || ms > daysMax * dayMs)
    return { field: 'length', text: `Enter a length such as 30 min or 2 h, of at most ${daysMax} days.` };
  if (way === 'later' && first.getTime() + ms <= agentNowWallMs.value)
    return { field: 'start', text: 'This time is over already.' };
  return {
    For: duration(length),
    ...(hasStart && { Start: first.toISOString() }),
    ...(way === 'weekly' && weeklyFrom(first)),
  };
}

/** Returns what the form shows at first. */
function valuesOf(plan: Plan | undefined) {
  const { For = '2h', Cron = '', Start = '', Next = '', Reason = '', Announcement = '' } = plan?.[0] ?? {};
  const parsed = parseDuration(For);
  const way: Way = plan === undefined ? 'now' : Cron === '' ? 'later' : isWeekly(Cron) ? 'weekly' : 'kept';
  const isRound = parsed.ok && parsed.ms % (parsed.ms < dayMs ? 60_000 : 3_600_000) === 0;
  const length = isRound ? durationText(parsed.ms) : For;
  return { way, start: inputTime(Cron ? Next : Start), length, reason: Reason, announcement: Announcement };
}

/** Returns the entries of the status page that work on these subjects affects. */
function useAffected(subjects: readonly Subject[]): string[] {
  const [entries, setEntries] = useState<string[]>([]);
  useEffect(() => {
    let isCurrent = true;
    const read = ({ name }: Subject) =>
      request<PublishedEntries>(`/v1/status/affected/${encodeURIComponent(name)}`).catch(() => ({
        Entries: [],
      }));
    void Promise.all(subjects.map(read)).then(
      (all) => isCurrent && setEntries([...new Set(all.flatMap(({ Entries }) => Entries))]),
    );
    return () => {
      isCurrent = false;
    };
  }, [subjects]);
  return entries;
}

export function MaintenanceForm({ node, plan, startEndless, onDone }: Props) {
  const { way: firstWay, ...first } = valuesOf(plan);
  const [way, setWay] = useState<Way>(mayMaintain.value ? firstWay : 'endless');
  const [subjects, setSubjects] = useState<readonly Subject[]>(
    node ? [subjectOfNode(node)] : (plan?.map(subjectOfPlan) ?? []),
  );
  const [isAnnounced, setAnnounced] = useState(first.announcement !== '');
  const [isBusy, setBusy] = useState(false);
  const [typed, setTyped] = useState(first);
  const [mistake, setMistake] = useState({ field: '', text: '' });
  const ids = useRef(new Map(plan?.map((each) => [subjectOfPlan(each).name, each.ID])));
  const form = useRef<HTMLFormElement>(null);
  useMistakeFocus(form, mistake);
  const entries = useAffected(subjects);
  const offersAnnouncement =
    way !== 'endless' && (first.announcement !== '' || (mayEdit.value && entries.length > 0));
  const announces = isAnnounced && offersAnnouncement;
  const withoutEnd = node && endless[node.Kind];
  const ways = {
    ...(firstWay === 'kept' && { kept: 'As planned' }),
    ...(mayMaintain.value && timedWays),
    ...(plan?.[0].ActiveUntil && { later: 'Once' }),
    ...(startEndless && { endless: withoutEnd?.label }),
  };

  const save = async (By: string) => {
    const [reason, Announcement] = [typed.reason.trim(), announces ? typed.announcement.trim() : ''];
    if (way === 'endless') return startEndless?.(reason, By);
    if (subjects.length === 0) return { field: 'subjects', text: 'Choose what is maintained.' };
    if (announces && !mayEdit.value && subjects.some(({ name }) => !ids.current.has(name)))
      return { field: '', text: 'Only an editor can add to announced work. Plan the rest separately.' };
    const times = timesOf(way, typed.start, typed.length);
    if (times.field !== undefined) return times;
    if (announces && Announcement === '')
      return { field: 'announcement', text: 'Enter what customers should read.' };
    const isMoved = way !== firstWay || typed.start !== first.start;
    if (plan?.[0].ActiveUntil && isMoved && Date.parse(times.Start ?? '') > agentNowWallMs.value)
      return {
        field: 'start',
        text: 'A later start would end the maintenance that is running. End it first.',
      };
    // A start that was not changed keeps its seconds and its time zone, and a running time goes on.
    const { Start, Cron, Timezone, End } = plan?.[0] ?? {};
    const stored =
      plan && way === firstWay && (typed.start === first.start ? { Start, Cron, Timezone, End } : { End });
    return savePlan(
      subjects,
      { ...times, ...stored, Reason: reason || 'planned work', By, Announcement },
      ids.current,
    );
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
  const mistakeAt = (name: string) => (mistake.field === name ? mistake.text : '');
  const field = (name: keyof typeof typed, label: string, hint: string, input?: Field['input']) => (
    <FieldInput
      field={{ label, hint, keys: [], ...(input && { input }) }}
      text={typed[name]}
      mistake={mistakeAt(name)}
      onInput={(text) => setTyped((before) => ({ ...before, [name]: text }))}
    />
  );
  const verb = way === 'later' || way === 'weekly' ? 'Plan' : 'Start';
  return (
    <form class="definition" ref={form} onSubmit={submit} autocomplete="off">
      {!node && (
        <NodePicker
          field={{ label: 'What', keys: [], hint: 'Choose one or more.' }}
          chosen={subjects}
          mistake={subjects.length === 0 ? mistakeAt('subjects') : ''}
          onChange={(name, isOn, row) =>
            setSubjects(
              isOn ? [...subjects, subjectOfNode(row!)] : subjects.filter((each) => each.name !== name),
            )
          }
        />
      )}
      <fieldset class="switches">
        <legend>When</legend>
        {Object.entries(ways).map(([value, label]) => (
          <label key={value} class="switch">
            <input type="radio" name="way" checked={way === value} onInput={() => setWay(value as Way)} />
            {label}
          </label>
        ))}
        <small class="quiet">
          {way === 'endless' ? withoutEnd?.effect : `${usualEffect} What still fails at the end is notified.`}
        </small>
      </fieldset>
      {way === 'later' && field('start', 'Start', `In your time zone, ${browserZone}.`, 'time')}
      {way === 'weekly' &&
        field(
          'start',
          plan ? 'Next start' : 'First start',
          `Repeats on that weekday, at that time in ${browserZone}.`,
          'time',
        )}
      {way !== 'endless' && field('length', 'Length', 'Such as 30 min, 2 h or 1 day.')}
      {field('reason', 'Reason', 'For your colleagues. It is never published.', 'prose')}
      {offersAnnouncement && mayEdit.value && (
        <Switch isOn={isAnnounced} onChange={setAnnounced}>
          Announce it on the status page{entries.length > 0 && `, for ${entries.join(', ')}`}
        </Switch>
      )}
      {announces &&
        mayEdit.value &&
        field(
          'announcement',
          'Text for customers',
          'The status page shows it from now until the work ends, with the times.',
          'lines',
        )}
      <NameField />
      <FormButtons
        label={plan ? 'Save' : way === 'endless' && withoutEnd === pause ? 'Pause' : `${verb} maintenance`}
        mistake={mistakeAt('')}
      >
        {!node && <a href={href('maintenance')}>Back</a>}
      </FormButtons>
    </form>
  );
}
