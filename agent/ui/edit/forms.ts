/** The fields of the forms for websites, devices and cron jobs. The servers validate the values. */

import { isRecord } from '../../../proto/encoding/type-guards.ts';
import type { EditableKind } from '../../../proto/schema/api/definitions.ts';
import { addressTypes } from '../../../proto/schema/check-type-table.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { parseDuration } from '../../../proto/time/duration.ts';
import { zoneError } from '../../../proto/time/zone-names.ts';
import { authorization, type Compound, jsonAssertion, parentNodes } from './compounds.ts';
import { portAnswer, portAnswerLabel } from './port-answer.ts';

/** An entry of `targets` or `cron_jobs`, as in a file. */
export type Definition = Record<string, unknown>;

export interface Field {
  readonly label: string;
  /** The paths at which a definition can have the value, such as `checks.0.http`. Only one of them is set. */
  readonly keys?: readonly string[];
  /** One line of words, several lines, or a date with a time. Default: one line without a spelling check. */
  readonly input?: 'prose' | 'lines' | 'time';
  readonly hint?: string;
  readonly lengthMax?: number;
  /** What applies while the field is empty. */
  readonly placeholder?: string;
  readonly suggestions?: readonly string[];
  readonly isRequired?: boolean;
  readonly isCheckbox?: boolean;
  /** Whether what the user types is shown as dots. */
  readonly isPassword?: boolean;
  /** The only possible values, each with its label. */
  readonly choices?: Readonly<Record<string, string>>;
  /** Whether the field is under "More settings". */
  readonly isAdvanced?: boolean;
  /** Its heading under "More settings". */
  readonly section?: string;
  /** The path of a key without which this field is neither shown nor stored. */
  readonly needs?: string;
  /** Set if the text is a list of nodes, which are chosen among those that this accepts. */
  offers?(node: ListedNode): boolean;
  /** Whether a pattern such as `berlin-*` can be chosen too. */
  readonly takesPatterns?: boolean;
  /** Says what is wrong with a text, where the servers cannot know what the field accepts. */
  mistakeOf?(text: string): string | undefined;
  /** Chooses among several `keys`. */
  keyFor?(text: string): string;
  /** Converts a text that is not empty to its value, which replaces `stored`. Default: the text itself. */
  parse?(text: string, stored: unknown): unknown;
  /** Set if several fields make up the value at their key. */
  readonly compound?: Compound;
}

export interface Form {
  readonly noun: string;
  readonly kind: EditableKind;
  readonly initial: Definition;
  readonly fields: readonly Field[];
}

export const number = (text: string) => (/^\d+$/.test(text) ? Number(text) : text);

/** Returns the parts of a value that its field shows with commas between them. */
export function itemsOf(value: unknown): string[] {
  return isRecord(value)
    ? Object.entries(value).map((pair) => pair.join('='))
    : [value ?? []].flat().map(String);
}

/** Splits a text at its commas, except those inside an item of the `stored` value. */
export function list(text: string, stored?: unknown): string[] {
  const known = itemsOf(stored).sort((a, b) => b.length - a.length);
  const items: string[] = [];
  for (let rest = `${text},`; rest !== '';) {
    const kept = known.find((each) => rest.startsWith(`${each},`));
    const item = kept ?? rest.slice(0, rest.indexOf(','));
    items.push(kept ?? item.trim());
    rest = rest.slice(item.length + 1).trimStart();
  }
  return items.filter(Boolean);
}

/** Only a file can make a list of texts, because a text that a person types may contain a comma. */
const textOrList = (text: string, stored: unknown) =>
  itemsOf(stored).length > 1 ? list(text, stored) : text;
/** Also accepts durations as people write them, such as `5 minutes`. */
export const duration = (text: string) =>
  text
    .replace(/(?<=\d *)(sec(ond)?|min(ute)?|hour|day)s?\b/gi, (unit) => unit[0]!.toLowerCase())
    .replace(/(?<=\D) +| +(?=\D)/g, '');
export const durationInput: Pick<Field, 'parse' | 'mistakeOf'> = {
  parse: duration,
  mistakeOf: (text) => (/^[1-9]\d*$/.test(text) ? `needs a unit (did you mean "${text}s"?)` : undefined),
};
export const zoneInput: Pick<Field, 'suggestions' | 'mistakeOf'> = {
  suggestions: ['UTC', ...Intl.supportedValuesOf('timeZone')],
  mistakeOf: (text) => zoneError(text) ?? undefined,
};
/** Puts `https://` before an address that has no scheme. */
export const withScheme = (text: string) => (/^\w+:?\/\/|^https?:/i.test(text) ? text : `https://${text}`);
const isCron = (text: string) => /^@|\*|^\d(\S*\s+){4}/.test(text);
const every = (text: string) => duration(text.replace(/^every /i, ''));

const under = (section: string) => ({ section, isAdvanced: true });
const [answer, certificate, timing] = [under('Answer'), under('Certificate'), under('Timing')];
const [origin, description] = [under('Where it is checked from'), under('Notes and labels')];

const title: Field = {
  label: 'Title',
  keys: ['title'],
  hint: 'Appears in lists, in notifications and on the status page. You can change it at any time.',
};

export const nameField: Field = {
  label: 'Name',
  keys: ['name'],
  hint: 'For links, files and commands. It cannot be changed later.',
  ...description,
  parse: (text) => text.replace(/\s+/g, '-'),
};

const interval: Field = {
  label: 'Check every',
  keys: ['checks.0.interval'],
  hint: 'Such as 30s, 5m or 1h.',
  isRequired: true,
  ...durationInput,
  mistakeOf: (text) =>
    /^[0.]+ *[a-z]*$/.test(text) ? 'must be at least 1s' : durationInput.mistakeOf!(text),
};

/** `ReceiverSwitches` shows this field. */
export const receiversField: Field = { label: 'Who is notified', keys: ['receivers'], parse: list };

const dependsOnField: Field = {
  label: 'Depends on',
  keys: ['depends_on'],
  hint: 'While one of these is down or in maintenance, a failure here is not notified separately. If you choose none, a website or device at the IP address of a host depends on that host.',
  compound: parentNodes,
  offers: ({ Kind, Addresses = [] }) =>
    Kind === 'host' || (Kind === 'target' && !Addresses[0]?.includes('://')),
};

export const groupField: Field = {
  label: 'Group',
  keys: ['labels.group'],
  hint: 'Its heading in the lists and on the overview. Customers do not see it.',
};

/** All labels but `group`, which has its own field. */
const otherLabels: Compound = {
  split(value) {
    const { group, ...others } = Object(value);
    return { Group: group, Labels: itemsOf(others).join(', ') };
  },
  join({ Group = '', Labels = '' }, stored) {
    const pairs = list(Labels, stored).map((pair) => [...pair.split(/\s*[=:]\s*(.*)/), '']);
    return { ...Object.fromEntries(pairs), ...(Group.trim() && { group: Group.trim() }) };
  },
  mistakes: () => ({}),
};

const labels: Field = {
  label: 'Labels',
  keys: ['labels'],
  hint: 'Such as team=shop, tier=1. Labels can decide who is notified.',
  compound: otherLabels,
  ...description,
};

const notes = { label: 'Notes', hint: 'Shown on its page, and in the messages about it.', ...description };

export const requiredTextField: Field = {
  label: 'Text that the page must contain',
  keys: ['checks.0.assert.body'],
  parse: textOrList,
};

const targetFields: readonly Field[] = [
  receiversField,
  dependsOnField,
  {
    label: 'Failures in a row before it is down',
    keys: ['checks.0.failures_before_critical'],
    hint: 'If this is empty, rollcall repeats a failed check once, after 3 seconds. If you enter a number, it counts failures at the normal interval.',
    placeholder: 'automatic',
    ...timing,
    parse: number,
  },
  { label: 'Timeout', keys: ['checks.0.timeout'], placeholder: '10s', ...timing, ...durationInput },
  {
    label: 'Check from these hosts',
    keys: ['from.select.node'],
    hint: 'Choose hosts if only some can reach it. You can also search for a pattern such as berlin-*. For localhost, rollcall fills in the host that serves this page.',
    ...origin,
    parse: list,
    offers: ({ Kind }) => Kind === 'host',
    takesPatterns: true,
  },
  { label: 'Check from this site', keys: ['from.site'], ...origin },
  { ...notes, keys: ['checks.0.notes'] },
  labels,
  nameField,
];

const newTarget = (id: string) => ({ checks: [{ id, interval: '30s' }] });

const json = { keys: ['checks.0.assert.json'], compound: jsonAssertion, ...answer };
const login = { keys: ['checks.0.header.Authorization'], compound: authorization, ...under('Login') };

const website: Form = {
  noun: 'website',
  kind: 'targets',
  initial: newTarget('website'),
  fields: [
    {
      label: 'URL',
      keys: ['checks.0.http'],
      hint: 'Such as example.com or http://intranet/health. You can leave the other fields as they are.',
      isRequired: true,
      parse: withScheme,
      mistakeOf: (text) =>
        Number(/^(?:\w+:\/\/)?[^/]*:(\d+)(?:[/?#]|$)/.exec(text)?.[1]) > 65_535
          ? 'the port must be at most 65535'
          : undefined,
    },
    title,
    groupField,
    interval,
    requiredTextField,
    {
      label: 'Text that the page must not contain',
      keys: ['checks.0.assert.body_not'],
      ...answer,
      parse: textOrList,
    },
    {
      label: 'Accepted status codes',
      keys: ['checks.0.assert.status'],
      hint: 'Such as 200-299, 401.',
      placeholder: '200-299',
      ...answer,
      parse: (text) => list(text).map(number),
    },
    {
      label: 'Bypass caches',
      keys: ['checks.0.cache_bust'],
      hint: 'Adds a changing parameter to the URL, so that nginx, Varnish or a CDN cannot answer with a copy.',
      isCheckbox: true,
      ...answer,
      parse: () => true,
    },
    { ...json, label: 'JSON path', hint: 'If the answer is JSON: such as status, or checks[0].state.' },
    {
      ...json,
      label: 'JSON value',
      hint: 'What must be at that path, such as ok, true or 3. A condition such as {"max": 100} also works.',
      placeholder: 'any value',
    },
    {
      ...login,
      label: 'User',
      hint: 'If the browser asks for a user and a password (basic authentication).',
    },
    { ...login, label: 'Password', isPassword: true, hint: 'Once it is saved, only operators can read it.' },
    {
      ...login,
      label: 'Authorization header',
      hint: 'Instead of a user and a password, such as Bearer followed by a token.',
    },
    {
      label: 'Warn before the certificate expires',
      keys: ['checks.0.assert.certificate_days.warning'],
      hint: 'A number of days, or 0 for no warning. Automatic is 21 days, or a quarter of the lifetime if that is less.',
      placeholder: 'automatic',
      ...certificate,
      parse: number,
    },
    {
      label: 'Accept an invalid certificate',
      keys: ['checks.0.tls_skip_verify'],
      isCheckbox: true,
      ...certificate,
      parse: () => true,
    },
    ...targetFields,
  ],
};

const portAnswerField: Field = {
  label: portAnswerLabel,
  keys: ['checks.0.expect'],
  hint: 'For a program that greets first, such as SSH-2.0 for SSH, or ^220 for mail. After ^, the text is a regular expression for the start of a line.',
  placeholder: 'no answer needed',
  compound: portAnswer,
};

const device: Form = {
  noun: 'device',
  kind: 'targets',
  initial: newTarget('reachable'),
  fields: [
    {
      label: 'Address',
      keys: ['checks.0.icmp', 'checks.0.tcp'],
      hint: 'An address such as 192.0.2.7 must answer a ping. With a port, as in printer:9100, it must accept a connection.',
      isRequired: true,
      keyFor: (text) => (/^[^:]*:[^:]*$|\]:/.test(text) ? 'checks.0.tcp' : 'checks.0.icmp'),
    },
    { ...portAnswerField, needs: 'checks.0.tcp' },
    title,
    groupField,
    interval,
    ...targetFields,
  ],
};

const cronJob: Form = {
  noun: 'cron job',
  kind: 'cron_jobs',
  initial: {},
  fields: [
    { ...title, isRequired: true },
    groupField,
    {
      label: 'Schedule',
      keys: ['cron', 'every'],
      hint: 'As in the crontab, such as 0 3 * * *, or the time between two runs, such as 15m or 1d.',
      isRequired: true,
      keyFor: (text) => (isCron(text) ? 'cron' : 'every'),
      parse: (text) => (isCron(text) ? text : every(text)),
      mistakeOf: (text) =>
        isCron(text) || parseDuration(every(text)).ok
          ? undefined
          : 'must be as in the crontab, such as 0 3 * * * for every day at 3:00, or a time such as 15m or 1d',
    },
    {
      label: 'Time zone',
      keys: ['timezone'],
      hint: 'The time zone of the computer that runs the job, such as UTC or Europe/Berlin.',
      // With a wrong default, a job that runs on time would be reported as late.
      isRequired: true,
      ...zoneInput,
      needs: 'cron',
    },
    {
      label: 'Grace time',
      keys: ['grace'],
      hint: 'How long rollcall waits for the job after it was due. Allow for its slowest run.',
      placeholder: '1h',
      ...durationInput,
    },
    receiversField,
    dependsOnField,
    { ...notes, keys: ['notes'] },
    labels,
    nameField,
  ],
};

/** The forms by their part of the page's URL. */
export const forms: ReadonlyMap<string, Form> = new Map([
  ['website', website],
  ['device', device],
  ['cron-job', cronJob],
]);

/** For a target with another type of check, which only `apply --for-page` and the HTTP API can add. */
export const otherTarget: Form = { ...device, fields: [title, groupField, interval, ...targetFields] };

/** For those of the other types that have an address. */
export const addressForms = addressTypes
  .filter(({ type }) => !['http', 'tcp', 'icmp'].includes(type))
  .map(
    ({ type, label }): Form => ({
      ...otherTarget,
      fields: [
        { label, keys: [`checks.0.${type}`], isRequired: true },
        ...(type === 'udp' ? [portAnswerField] : []),
        ...otherTarget.fields,
      ],
    }),
  );
