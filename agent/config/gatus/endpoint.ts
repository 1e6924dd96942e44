/**
 * Translates one Gatus endpoint to a rollcall target (a node without an agent, which other agents check). An
 * external endpoint of Gatus, to which a program reports its own result, becomes a cron job.
 */
import * as z from 'zod';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { type DefinitionKind, parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';
import { parseDuration } from '../../../proto/time/duration.ts';
import { formatPath, type Path } from '../sources/source-tree.ts';
import { alertingOf, type DefaultAlerts } from './alerts.ts';
import { Untranslatable } from './condition.ts';
import { Conditions } from './conditions.ts';
import { type Keys, type Request, requestOf, withoutVariable } from './request.ts';
import { type Endpoint, type ExternalEndpoint, endpointSchema, externalEndpointSchema } from './schema.ts';
import { hasVariable, withReferences } from './variables.ts';

export interface Note {
  /** Path of the key that the note is about, relative to the endpoint. */
  readonly path: Path;
  readonly text: string;
}

export interface Translation {
  readonly outcome: 'complete' | 'partial' | 'left out' | 'disabled';
  /** The endpoint's name in Gatus, or '' if it has none. */
  readonly name: string;
  readonly group: string;
  /** The keys of the resulting target or cron job, except its name. Null if the endpoint was left out. */
  readonly keys: Keys | null;
  readonly notes: readonly Note[];
}

/** The interval that Gatus uses for an endpoint whose `interval` is missing or 0. */
const intervalDefault = '60s';
const metaValueCharsMax = 512;
/**
 * Placeholder name that is used while a definition is validated. The real names are chosen later. They are
 * always valid, and never longer than this placeholder.
 */
const longestName = 'x'.repeat(128);

class Notes {
  readonly all: Note[] = [];
  isPartial = false;

  /** Adds a remark about something that behaves as in Gatus. Use `skip` or `differ` for everything else. */
  add(path: Path, text: string): void {
    this.all.push({ path, text });
  }

  /** Notes that the result behaves differently from Gatus. The endpoint then counts as translated in part. */
  differ(path: Path, text: string): void {
    this.isPartial = true;
    this.add(path, text);
  }

  readonly skip = (path: Path, reason: string): void => this.differ(path, `not translated: ${reason}`);
}

export function translateEndpoint(value: unknown, defaultAlerts: DefaultAlerts): Translation {
  return translate(value, endpointSchema, (endpoint, notes) => targetOf(endpoint, defaultAlerts, notes));
}

export function translateExternalEndpoint(value: unknown, defaultAlerts: DefaultAlerts): Translation {
  return translate(value, externalEndpointSchema, (endpoint, notes) => {
    const every = endpoint.heartbeat?.interval ?? '0';
    if (hasVariable(every)) throw new Untranslatable('heartbeat.interval cannot have a variable');
    const parsed = parseDuration(every);
    if (!parsed.ok || parsed.ms <= 0) {
      throw new Untranslatable(
        'a cron job needs a time between its reports, and heartbeat.interval has none',
      );
    }
    notes.add([], 'it becomes a cron job with a new URL and no token: change the program that reports');
    const { providers, description, failures, successes } = alertingOf(
      endpoint.alerts ?? [],
      defaultAlerts,
      notes.skip,
    );
    if (providers !== 'none' && failures + successes > 2) {
      notes.skip(
        ['alerts'],
        `failure-threshold ${failures} and success-threshold ${successes}: a cron job is critical after one failed or missing report, and passes after one success`,
      );
    }
    // Set `grace` to one interval. Gatus checks only once per interval whether a report has arrived, so it
    // also notices a missing report up to one interval late.
    const meta = metaOf(endpoint.group, providers, notes);
    return validated('cron_jobs', { every, grace: every, meta, notes: description }, notes);
  });
}

function translate<Schema extends typeof endpointSchema | typeof externalEndpointSchema>(
  value: unknown,
  schema: Schema,
  keysOf: (endpoint: z.output<Schema>, notes: Notes) => Keys,
): Translation {
  const given = isRecord(value) ? value : {};
  const names = { name: String(given.name ?? ''), group: String(given.group ?? '') };
  const leftOut = (outcome: Translation['outcome'], reason: string, path: Path = []): Translation => {
    return { outcome, ...names, keys: null, notes: [{ path, text: `the endpoint is left out: ${reason}` }] };
  };
  if (schema.shape.enabled.safeParse(given.enabled).data === false)
    return leftOut('disabled', 'it is not enabled');
  const notes = new Notes();
  try {
    const parsed = schema.safeParse(withReferences(value));
    if (!parsed.success) {
      const [{ path, message }] = parsed.error.issues as [z.core.$ZodIssue];
      return leftOut('left out', `${formatPath(path as Path) || 'it'} ${message}`, path as Path);
    }
    const endpoint: Endpoint & ExternalEndpoint = parsed.data;
    noteUnknownKeys(given, schema, [], notes);
    if (typeof endpoint.enabled === 'string')
      notes.skip(['enabled'], 'a variable cannot switch an endpoint off; it counts as enabled');
    if (endpoint['maintenance-windows']?.length) {
      notes.skip(['maintenance-windows'], 'add a silence with "rollcall silence add --cron"');
    }
    const keys = keysOf(parsed.data as z.output<Schema>, notes);
    return { outcome: notes.isPartial ? 'partial' : 'complete', ...names, keys, notes: notes.all };
  } catch (error) {
    if (!(error instanceof Untranslatable)) throw error;
    return leftOut('left out', error.message);
  }
}

/** Notes each key, at any depth, that `schema` does not have. Parsing drops such keys, and so does Gatus. */
function noteUnknownKeys(value: unknown, schema: unknown, path: Path, notes: Notes): void {
  if (schema instanceof z.ZodOptional) noteUnknownKeys(value, schema.unwrap(), path, notes);
  else if (schema instanceof z.ZodArray && Array.isArray(value)) {
    for (const [index, item] of value.entries())
      noteUnknownKeys(item, schema.element, [...path, index], notes);
  } else if (schema instanceof z.ZodObject && isRecord(value)) {
    for (const [key, item] of Object.entries(value)) {
      if (Object.hasOwn(schema.shape, key)) noteUnknownKeys(item, schema.shape[key], [...path, key], notes);
      else notes.add([...path, key], `Gatus 5 has no key "${key}" here; it is ignored`);
    }
  }
}

/** Returns the `meta` of a target or cron job, by which notification routes can select it. */
function metaOf(givenGroup: string | undefined, providers: string, notes: Notes): Keys {
  const group = withoutVariable(givenGroup, ['group'], notes.skip, 'it is omitted') ?? '';
  if (group.length > metaValueCharsMax)
    notes.differ(['group'], `only the first ${metaValueCharsMax} characters of the group are kept`);
  return { group: group.slice(0, metaValueCharsMax) || undefined, alerts: providers };
}

function noteUiKeys({ ui: { badge, ...switches } = {} }: Endpoint, notes: Notes): void {
  if (Object.keys(badge ?? {}).length > 0) notes.skip(['ui', 'badge'], 'ui.badge: there are no badges');
  for (const [key, isOn] of Object.entries(switches)) {
    if (!isOn) continue;
    const reason =
      key === 'resolve-successful-conditions'
        ? 'the output of the check lists only the conditions that fail'
        : `the output of the check shows its address and errors, also in notifications; write a secret as \${env:NAME}, whose value is hidden`;
    notes.skip(['ui', key], `ui.${key}: ${reason}`);
  }
}

function targetOf(endpoint: Endpoint, defaultAlerts: DefaultAlerts, notes: Notes): Keys {
  const request = requestOf(endpoint, notes.skip);
  const conditions = conditionsOf(endpoint, request, notes);
  noteUiKeys(endpoint, notes);
  const alerting = alertingOf(endpoint.alerts ?? [], defaultAlerts, notes.skip);
  const fixed = (value: string | undefined, path: Path, instead = 'it is omitted') =>
    withoutVariable(value, path, notes.skip, instead);
  const labels = Object.entries(endpoint['extra-labels'] ?? {}).filter(
    ([key, value]) => fixed(value, ['extra-labels', key]) !== undefined,
  );
  const interval = fixed(endpoint.interval, ['interval'], `it is ${intervalDefault}`) ?? '0';
  const check = {
    id: request.type,
    name: fixed(endpoint.name, ['name']),
    ...request.keys,
    ...conditions.keys(),
    interval: /^0+[a-z]*$/.test(interval) ? intervalDefault : interval,
    failures_before_critical: alerting.failures,
    success_before_passing: alerting.successes,
    notes: alerting.description,
    labels: labels.length === 0 ? undefined : Object.fromEntries(labels),
  };
  const meta = metaOf(endpoint.group, alerting.providers, notes);
  return validated('targets', { address: request.host ?? undefined, meta, checks: [check] }, notes);
}

/**
 * Translates the endpoint's conditions, and adds a note for each one that it must drop. Throws
 * `Untranslatable` if the check would be misleading without the dropped conditions.
 */
function conditionsOf({ conditions: texts = [] }: Endpoint, request: Request, notes: Notes): Conditions {
  if (texts.length === 0) throw new Untranslatable('it has no conditions');
  const conditions = new Conditions(request);
  const isHttp = request.type === 'http';
  const dropped: Array<{ text: string; reason: string }> = [];
  for (const [index, text] of texts.entries()) {
    try {
      const difference = conditions.add(text);
      if (difference !== null) notes.differ(['conditions', index], `"${text}": ${difference}`);
    } catch (error) {
      if (!(error instanceof Untranslatable)) throw error;
      const reason = `"${text}": ${error.message}`;
      if (error.isEssential || (isHttp && /\[STATUS\]/i.test(text))) throw new Untranslatable(reason);
      dropped.push({ text, reason });
      notes.skip(['conditions', index], reason);
    }
  }
  // An HTTP check without a condition on the response would pass even with status 500. For other check types,
  // connecting is a useful test, unless a dropped condition was about the body.
  const needsAnswer = dropped.some(({ text }) => isHttp || /\[BODY\]/i.test(text));
  if (dropped.length === texts.length || (needsAnswer && !conditions.judgesAnswer)) {
    const reasons = dropped.map(({ reason }) => reason).join('; ');
    throw new Untranslatable(`${reasons}; no condition on the status or the body remains`);
  }
  return conditions;
}

/**
 * Removes the unset keys and validates the definition. Throws `Untranslatable` if `rollcall apply` would
 * refuse it.
 */
function validated(kind: DefinitionKind, keys: Keys, notes: Notes): Keys {
  const written: Keys = JSON.parse(JSON.stringify(keys));
  const parsed = parseAppliedDefinition(kind, { name: longestName, ...written });
  const texts = (parsed.ok ? parsed.warnings : parsed.errors).map(
    ({ path, message }) => `${formatPath(path) || 'it'} ${message}`,
  );
  if (!parsed.ok) throw new Untranslatable(`apply would refuse it: ${texts[0]}`);
  for (const text of texts) notes.add([], text);
  return written;
}
