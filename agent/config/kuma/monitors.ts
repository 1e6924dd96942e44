/** Converts Kuma's monitors to targets, cron jobs, and fleet checks for what only its own host can check. */

import { isLoopback } from '../../../proto/parse/address.ts';
import { type DefinitionKind, parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';
import { ownAddressOf } from '../../../proto/schema/definitions/own-address.ts';
import { findTitleError, titleLengthMax } from '../../../proto/wording/node-title.ts';
import { formatPath } from '../sources/source-tree.ts';
import { slugOf, uniqueNames } from '../unique-names.ts';
import { checkKeys } from './checks.ts';
import type { Kuma, Monitor } from './schema.ts';
import {
  type Converted,
  duration,
  freeText,
  type Keys,
  line,
  type Note,
  tryConvert,
  Unconvertible,
  urlOf,
} from './values.ts';

export interface ConvertedMonitor extends Converted {
  readonly kind: DefinitionKind;
  /** The monitor, followed by its group, the group of that group, and so on. */
  readonly withGroups: readonly [Monitor, ...Monitor[]];
  readonly isPaused: boolean;
}

const kinds: Record<string, DefinitionKind> = {
  push: 'cron_jobs',
  docker: 'fleet_checks',
  'system-service': 'fleet_checks',
};
/** Such monitors often have the name of a host or of another check, which must stay free. */
const nameEndings: Record<string, string> = { ping: 'ping', docker: 'container', 'system-service': 'unit' };
const labelLengthMax = 512;
const notesLengthMax = 4_000;

/** Converts all monitors but the groups. `host` is the node name of this host, on which Kuma probably runs. */
export function convertMonitors(kuma: Kuma, host: string): ConvertedMonitor[] {
  const monitors = kuma.monitor.filter(({ type, upside_down }) => type !== 'group' || upside_down);
  const slugs = monitors.map(({ id, name, type }) => {
    const [slug, ending = ''] = [slugOf(name) || `monitor-${id}`, nameEndings[type]];
    return ending === '' || slug.split('-').includes(ending) ? slug : `${slug}-${ending}`;
  });
  const [, ...names] = uniqueNames([host, ...slugs].map((name) => ({ name })));
  return monitors.map((monitor, index) => {
    const item = {
      title: monitor.name,
      name: names[index]!,
      kind: kinds[monitor.type] ?? 'targets',
      withGroups: withGroupsOf(monitor, kuma),
      isPaused: !monitor.active,
    };
    const findError = (keys: Keys) => {
      const parsed = parseAppliedDefinition(item.kind, keys);
      return parsed.ok ? null : `${formatPath(parsed.errors[0]!.path) || 'it'} ${parsed.errors[0]!.message}`;
    };
    return { ...item, ...tryConvert((note) => definitionOf(item, note, kuma, host), findError) };
  });
}

/** Returns the monitor with this id, or all monitors in it if it is a group. */
export function membersOf(id: number, monitors: readonly ConvertedMonitor[]): ConvertedMonitor[] {
  return monitors.filter(({ withGroups }) => withGroups.some((each) => each.id === id));
}

function withGroupsOf(monitor: Monitor, kuma: Kuma): ConvertedMonitor['withGroups'] {
  const all: [Monitor, ...Monitor[]] = [monitor];
  for (const { parent } of all) {
    const group = kuma.monitor.find(({ id, type }) => id === parent && type === 'group');
    if (group !== undefined && !all.includes(group)) all.push(group);
  }
  return all;
}

function definitionOf(
  { name, kind, withGroups }: Omit<ConvertedMonitor, 'keys' | 'notes'>,
  note: Note,
  kuma: Kuma,
  host: string,
): Keys {
  const [monitor, ...groups] = withGroups;
  const { interval, maxretries } = monitor;
  if (monitor.upside_down) {
    throw new Unconvertible(
      'rollcall has no Upside Down Mode. Add a check of what you expect, such as assert: {status: 403}, or a script check.',
    );
  }
  if (groups.some(({ active }) => !active))
    note(
      'Its group is paused, but Kuma still checks it, and so does rollcall. Remove it if it is not needed.',
    );
  const text = line(monitor.name, titleLengthMax);
  const title = findTitleError(text) === null ? text : undefined;
  const labels = labelsOf(withGroups, kuma);
  const notes = freeText(monitor.description, notesLengthMax) || undefined;
  const retrySeconds = monitor.retry_interval || interval;
  if (kind === 'cron_jobs') {
    note(
      'It is pending at first, and critical if its next run does not report to its new URL. Print that URL with: rollcall cron-jobs NAME',
    );
    if (maxretries > 0)
      note('A report with status=down is critical at once. To keep the retries, report only successes.');
    const grace = duration(Math.max(60, maxretries * retrySeconds));
    return { name, title, labels, every: duration(interval), grace, notes };
  }
  const check = {
    ...checkKeys(monitor, note, kuma),
    interval: duration(interval),
    ...(maxretries > 0 && {
      failures_before_critical: maxretries + 1,
      retry_interval: duration(retrySeconds),
    }),
    notes,
  };
  if (kind === 'targets') {
    const checks = [{ id: Object.keys(check)[0], ...check }];
    const parsed = parseAppliedDefinition(kind, JSON.parse(JSON.stringify({ name, checks })));
    const isLocal = parsed.ok && ownAddressOf(parsed.definition) !== undefined;
    return { name, title, labels, from: isLocal ? { select: selectorOf(host, note) } : undefined, checks };
  }
  const docker = kuma.docker_host.find(({ id }) => monitor.type === 'docker' && id === monitor.docker_host);
  const daemon = docker?.docker_type === 'tcp' ? urlOf(docker.docker_daemon).hostname : 'localhost';
  const node = isLoopback(daemon) || daemon.endsWith('.docker.internal') ? host : daemon;
  return { id: name, name: title, labels, select: selectorOf(node, note), ...check };
}

function selectorOf(node: string, note: Note): Keys {
  note(
    `It is checked only if its host has an agent with the name "${node}". Otherwise correct select.node in the file.`,
  );
  return { node };
}

/** A tag without a value becomes `true`, and several values of one tag are joined with a space. */
function labelsOf([monitor, group]: ConvertedMonitor['withGroups'], kuma: Kuma): Keys | undefined {
  const labels = new Map<string, string>();
  for (const { monitor_id, tag_id, value } of kuma.monitor_tag) {
    const tag = monitor_id === monitor.id && kuma.tag.find(({ id }) => id === tag_id);
    if (!tag) continue;
    const slug = slugOf(tag.name).replace(/\W/g, '_');
    // rollcall sets the label `datacenter` itself.
    const name = (slug || String(tag_id)).replace(/^(?=\d|datacenter$)/, 'tag_');
    const text = slug ? value || 'true' : `${tag.name} ${value}`;
    labels.set(name, line(`${labels.get(name) ?? ''} ${text}`, labelLengthMax));
  }
  if (group !== undefined && !labels.has('group')) labels.set('group', line(group.name));
  return labels.size === 0 ? undefined : Object.fromEntries(labels);
}
