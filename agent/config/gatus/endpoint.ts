/** Translates one endpoint of Gatus to a target, or an external one to a cron job. */
import { isIP } from 'node:net';
import type { z } from 'zod';
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { parseDuration } from '../../../proto/text/duration.ts';
import { isRecord } from '../../../proto/type-guards.ts';
import { formatPath, type Path } from '../sources/source-tree.ts';
import { Untranslatable } from './condition.ts';
import { Conditions } from './conditions.ts';
import { type Keys, requestOf } from './request.ts';
import {
  type Alert,
  clientSchema,
  type Endpoint,
  type ExternalEndpoint,
  endpointSchema,
  externalEndpointSchema,
} from './schema.ts';
import { withReferences } from './variables.ts';

export interface Note {
  /** Below the endpoint. */
  readonly path: Path;
  readonly text: string;
}

export interface Translation {
  readonly outcome: 'complete' | 'partial' | 'left out' | 'disabled';
  /** As in Gatus; '' if not set. */
  readonly name: string;
  readonly group: string;
  /** The target or the cron job without its name; null if there is none. */
  readonly keys: Keys | null;
  readonly notes: readonly Note[];
}

/** The `default-alert` of each provider in `alerting`. */
export type DefaultAlerts = ReadonlyMap<string, Alert>;

/** Defaults of Gatus. */
const defaults = { interval: '60s', failures: 3, successes: 2 };
const metaValueCharsMax = 512;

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
    const parsed = parseDuration(every);
    if (!parsed.ok || parsed.ms <= 0) {
      throw new Untranslatable(
        'a cron job needs a time between its reports, and heartbeat.interval has none',
      );
    }
    notes.add([], 'it becomes a cron job with a new URL and no token: change the program that reports');
    return { every };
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
  const conditions = new Conditions(request);
  if (!endpoint.conditions?.length) throw new Untranslatable('it has no conditions');
  let untranslated = 0;
  for (const [index, text] of endpoint.conditions.entries()) {
    try {
      const difference = conditions.add(text);
      if (difference !== null) notes.add(['conditions', index], `"${text}": ${difference}`);
    } catch (error) {
      if (!(error instanceof Untranslatable)) throw error;
      const reason = `"${text}": ${error.message}`;
      // Without its condition on the status, or without any, a passing check would say nothing.
      const isStatus = request.type === 'http' && /\[STATUS\]/i.test(text);
      untranslated++;
      if (error.isEssential || isStatus || untranslated === endpoint.conditions.length) {
        throw new Untranslatable(reason);
      }
      notes.skip(['conditions', index], reason);
    }
  }
  const alerts = alertsOf(endpoint, defaultAlerts);
  const lowest = (key: 'failure-threshold' | 'success-threshold', fallback: number) =>
    alerts.length === 0
      ? fallback
      : Math.min(...alerts.map((alert) => Math.max(0, alert[key] ?? 0) || fallback));
  const shared = {
    interval: endpoint.interval ?? defaults.interval,
    failures_before_critical: lowest('failure-threshold', defaults.failures),
    success_before_passing: lowest('success-threshold', defaults.successes),
    notes: alerts.find((alert) => alert.description)?.description,
    labels: endpoint['extra-labels'],
  };
  const checks: Keys[] = [
    { id: request.type, name: endpoint.name, ...request.keys, ...conditions.keys(), ...shared },
  ];
  const { address } = conditions;
  if (address !== null) {
    const dns = { dns: request.host, dns_type: isIP(address) === 6 ? 'AAAA' : 'A', dns_expect: [address] };
    checks.push({ id: 'address', name: `Address of ${request.host}`, ...dns, ...shared });
  }
  const providers = [...new Set(alerts.map((alert) => alert.type))].sort().join(',');
  const meta = {
    group: endpoint.group?.slice(0, metaValueCharsMax) || undefined,
    alerts: providers || 'none',
  };
  return { address: request.host ?? undefined, meta, checks: checks.map(validated) };
}

/** The enabled ones, with the defaults of their providers. */
function alertsOf({ alerts = [] }: Endpoint, defaultAlerts: DefaultAlerts): Alert[] {
  return alerts
    .map((alert) => ({ ...defaultAlerts.get(alert.type ?? ''), ...alert }))
    .filter(({ enabled }) => enabled !== false);
}

/** Without the keys that are not set. Values with references are known only on the checking agent. */
function validated(keys: Keys): Keys {
  const check = Object.fromEntries(Object.entries(keys).filter(([, value]) => value !== undefined));
  const parsed = parseCheckDefinition(check, { numericDurations: 'refused' });
  const error = (parsed.ok ? [] : parsed.errors).find(({ path: [key = ''] }) => {
    const value = check[key];
    return typeof value !== 'string' || !value.includes('${env:');
  });
  if (error === undefined) return check;
  throw new Untranslatable(`its check would not be valid: ${formatPath(error.path)} ${error.message}`);
}
