/**
 * Translates one Gatus endpoint to a rollcall target (a node without an agent, which other agents check). An external
 * endpoint of Gatus, to which a program reports its own result, becomes a cron job.
 */
import type { z } from 'zod';
import { type FleetKind, parseFleetDefinition } from '../../../proto/schema/definitions/fleet.ts';
import { parseDuration } from '../../../proto/text/duration.ts';
import { isRecord } from '../../../proto/type-guards.ts';
import { formatPath, type Path } from '../sources/source-tree.ts';
import { Untranslatable } from './condition.ts';
import { Conditions } from './conditions.ts';
import { type Keys, type Request, requestOf, withoutVariable } from './request.ts';
import {
  type Alert,
  clientSchema,
  type Endpoint,
  type ExternalEndpoint,
  endpointSchema,
  externalEndpointSchema,
} from './schema.ts';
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

/** The `default-alert` of each provider in `alerting`. */
export type DefaultAlerts = ReadonlyMap<string, Alert>;

/** Defaults of Gatus. */
const defaults = { interval: '60s', failures: 3, successes: 2 };
const metaValueCharsMax = 512;
/**
 * Placeholder name that is used while a definition is validated. The real names are chosen later. They are always
 * valid, and never longer than this placeholder.
 */
const longestName = 'x'.repeat(128);

class Notes {
  readonly all: Note[] = [];
  isPartial = false;

  add(path: Path, text: string): void {
    this.all.push({ path, text });
  }

  readonly skip = (path: Path, reason: string): void => {
    this.isPartial = true;
    this.add(path, `not translated: ${reason}`);
  };
}

export function translateEndpoint(value: unknown, defaultAlerts: DefaultAlerts): Translation {
  return translate(value, endpointSchema, (endpoint, notes) => targetOf(endpoint, defaultAlerts, notes));
}

export function translateExternalEndpoint(value: unknown): Translation {
  return translate(value, externalEndpointSchema, ({ heartbeat }, notes) => {
    const every = heartbeat?.interval ?? '0';
    if (hasVariable(every)) throw new Untranslatable('heartbeat.interval cannot have a variable');
    const parsed = parseDuration(every);
    if (!parsed.ok || parsed.ms <= 0) {
      throw new Untranslatable(
        'a cron job needs a time between its reports, and heartbeat.interval has none',
      );
    }
    notes.add([], 'it becomes a cron job with a new URL and no token: change the program that reports');
    return validated('cron_jobs', { every }, notes);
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
    noteUnknownKeys(given, schema.shape, [], notes);
    noteUnknownKeys(given.client, clientSchema.shape, ['client'], notes);
    if (String(given.enabled).includes('$')) notes.add(['enabled'], 'a variable cannot switch a target off');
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

function noteUnknownKeys(value: unknown, known: object, path: Path, notes: Notes): void {
  for (const key of Object.keys(isRecord(value) ? value : {})) {
    if (!Object.hasOwn(known, key))
      notes.add([...path, key], `Gatus 5 has no key "${key}" here; it is ignored`);
  }
}

function targetOf(endpoint: Endpoint, defaultAlerts: DefaultAlerts, notes: Notes): Keys {
  const request = requestOf(endpoint, notes.skip);
  const conditions = conditionsOf(endpoint, request, notes);
  for (const [key, isHidden] of Object.entries(endpoint.ui ?? {})) {
    if (!isHidden) continue;
    notes.skip(
      ['ui', key],
      `ui.${key}: the output of the check shows its address and errors, also in notifications; write a secret as \${env:NAME}, whose value is hidden`,
    );
  }
  const alerts = alertsOf(endpoint, defaultAlerts);
  const lowest = (key: 'failure-threshold' | 'success-threshold', fallback: number) =>
    alerts.length === 0
      ? fallback
      : Math.min(...alerts.map((alert) => Math.max(0, alert[key] ?? 0) || fallback));
  const fixed = (value: string | undefined, path: Path, instead = 'it is omitted') =>
    withoutVariable(value, path, notes.skip, instead);
  const labels = Object.entries(endpoint['extra-labels'] ?? {}).filter(
    ([key, value]) => fixed(value, ['extra-labels', key]) !== undefined,
  );
  const check = {
    id: request.type,
    name: fixed(endpoint.name, ['name']),
    ...request.keys,
    ...conditions.keys(),
    interval: fixed(endpoint.interval, ['interval'], `it is ${defaults.interval}`) ?? defaults.interval,
    failures_before_critical: lowest('failure-threshold', defaults.failures),
    success_before_passing: lowest('success-threshold', defaults.successes),
    notes: fixed(
      alerts.find((alert) => alert.description)?.description,
      ['alerts'],
      'the description is omitted',
    ),
    labels: labels.length === 0 ? undefined : Object.fromEntries(labels),
  };
  // If an alert's type is a variable, write "unknown" into `meta.alerts`. Writing "none" would be unsafe, because
  // notification routes may be set up to ignore endpoints with "none".
  const types = alerts.map(({ type = '' }) => fixed(type, ['alerts'], 'the type is "unknown"') ?? 'unknown');
  const meta = {
    group: fixed(endpoint.group, ['group'])?.slice(0, metaValueCharsMax) || undefined,
    alerts: [...new Set(types)].sort().join(',') || 'none',
  };
  return validated('targets', { address: request.host ?? undefined, meta, checks: [check] }, notes);
}

/**
 * Translates the endpoint's conditions, and adds a note for each one that it must drop. Throws `Untranslatable` if the
 * check would be misleading without the dropped conditions.
 */
function conditionsOf({ conditions: texts = [] }: Endpoint, request: Request, notes: Notes): Conditions {
  if (texts.length === 0) throw new Untranslatable('it has no conditions');
  const conditions = new Conditions(request);
  const isHttp = request.type === 'http';
  const dropped: Array<{ text: string; reason: string }> = [];
  for (const [index, text] of texts.entries()) {
    try {
      const difference = conditions.add(text);
      if (difference !== null) notes.add(['conditions', index], `"${text}": ${difference}`);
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

/** Returns the endpoint's enabled alerts, each merged with the `default-alert` of its provider. */
function alertsOf({ alerts = [] }: Endpoint, defaultAlerts: DefaultAlerts): Alert[] {
  return alerts
    .map((alert) => ({ ...defaultAlerts.get(alert.type ?? ''), ...alert }))
    .filter(({ enabled }) => enabled !== false);
}

/** Removes the unset keys and validates the definition. Throws `Untranslatable` if `rollcall apply` would refuse it. */
function validated(kind: FleetKind, keys: Keys, notes: Notes): Keys {
  const written: Keys = JSON.parse(JSON.stringify(keys));
  const parsed = parseFleetDefinition(kind, { name: longestName, ...written });
  const texts = (parsed.ok ? parsed.warnings : parsed.errors).map(
    ({ path, message }) => `${formatPath(path) || 'it'} ${message}`,
  );
  if (!parsed.ok) throw new Untranslatable(`apply would refuse it: ${texts[0]}`);
  for (const text of texts) notes.add([], text);
  return written;
}
