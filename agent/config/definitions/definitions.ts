/**
 * Parses the check and service definitions in the merged configuration files. `proto/schema/definitions.ts`
 * validates each single definition. This file adds the file name and line to those errors, and validates ids,
 * references to services and the settings for script checks.
 */

import { runsPrograms } from '../../../proto/schema/check-type-table.ts';
import type { DecodeOptions } from '../../../proto/schema/definitions/decode.ts';
import {
  type CheckDefinition,
  type DefinitionProblem,
  type ParsedDefinition,
  parseCheckDefinition,
  parseServiceDefinition,
  type ServiceDefinition,
} from '../../../proto/schema/definitions.ts';
import { unknownKeyText } from '../../../proto/wording/unknown-key.ts';
import type { Problems } from '../problems.ts';
import {
  formatPlace,
  map,
  type Path,
  type Place,
  pathInFile,
  placeOfKey,
  placeOfValue,
  plainAt,
  type SourceNode,
  type SourceObject,
  scalarsIn,
  toPlain,
  valueAt,
} from '../sources/source-tree.ts';
import { type Placed, reportDependencies } from './dependencies.ts';
import { parsableCheck, parsableService, runnableDefinition } from './unreadable-secrets.ts';

export interface Definitions {
  readonly checks: readonly CheckDefinition[];
  readonly services: readonly ServiceDefinition[];
}

export interface DefinitionOptions {
  /** False if only some files are validated; settings and services may then be in other files. */
  readonly complete: boolean;
  /** Path of the unchanged `checks.yaml` of the package, whose checks are defaults. Default: none. */
  readonly packagedFile?: string | undefined;
  /** The files whose checks have Consul's meaning. Default: none. */
  readonly consulPaths?: ReadonlySet<string>;
}

export function readDefinitions(
  tree: SourceObject,
  options: DefinitionOptions,
  problems: Problems,
): Definitions {
  const read = readList(tree, 'services', parseServiceDefinition, options, problems);
  const services = onePerId(read, 'service', problems);
  const alone = withDefaultsMarked(readList(tree, 'checks', parseHostCheck, options, problems), options);
  const all = [...alone, ...services.flatMap(checksOf)];
  const checks = onePerId(all, 'check', problems, (one, other) => one.serviceId === other.serviceId);
  const kept = new Map(checks.map((placed) => [placed.definition, runnableDefinition(placed)]));
  if (options.complete) reportUnknownServices(alone, services, problems);
  reportForbiddenScripts(tree, checks, options, problems);
  const definitions = services.map(({ definition }) => definition);
  problems.nameRefusals(checkFinder(checks));
  reportDependencies(checks, definitions, options.complete, problems);
  return {
    checks: alone.flatMap(({ definition }) => kept.get(definition) ?? []),
    services: services.map(({ definition }) => ({
      ...definition,
      checks: definition.checks.flatMap((check) => kept.get(check) ?? []),
    })),
  };
}

/** The function returns the id of the check that begins, or has a value, last at or before a place. */
function checkFinder(checks: ReadonlyArray<Placed<CheckDefinition>>): (place: Place) => string | undefined {
  const order = (a: Place, b: Place) => b.line - a.line || b.column - a.column;
  let lastFirst: Array<Place & { id: string }> | undefined;
  return (place) => {
    lastFirst ??= checks
      .flatMap(({ definition: { id }, tree }) => [tree, ...scalarsIn(tree)].map(({ at }) => ({ id, ...at })))
      .sort(order);
    return lastFirst.find((at) => order(at, place) >= 0 && at.file === place.file)?.id;
  };
}

/** A check without a service only notifies by default, because its failure says nothing about the services. */
function parseHostCheck(value: unknown, options: DecodeOptions): ParsedDefinition<CheckDefinition> {
  const parsed = parseCheckDefinition(value, options);
  if (!parsed.ok || parsed.definition.serviceId !== '') return parsed;
  return { ...parsed, definition: { affectsDiscovery: false, ...parsed.definition } };
}

/**
 * Marks the checks of the package as defaults, and leaves out those that another file defines, whatever its
 * name is.
 */
function withDefaultsMarked(
  checks: ReadonlyArray<Placed<CheckDefinition>>,
  { packagedFile }: DefinitionOptions,
): Placed<CheckDefinition>[] {
  const own = checks.filter(({ tree }) => tree.at.file !== packagedFile);
  const ownIds = new Set(own.map(({ definition }) => definition.id));
  const defaults = checks
    .filter(({ definition }) => !ownIds.has(definition.id))
    .map((placed) => ({ ...placed, definition: { ...placed.definition, isDefault: true } }));
  return [...defaults, ...own];
}

function readList<Definition>(
  tree: SourceObject,
  key: string,
  parse: (value: unknown, options: DecodeOptions) => ParsedDefinition<Definition>,
  { consulPaths }: DefinitionOptions,
  problems: Problems,
): Placed<Definition>[] {
  const list = valueAt(tree, [key]);
  if (list?.kind !== 'list') return [];
  return list.items.flatMap((item, index) => {
    const path = pathInFile(item, [key, index]);
    // Consul writes durations in JSON as nanoseconds. In YAML a number without a unit is a mistake.
    const numericDurations = item.at.file.endsWith('.json') ? 'nanoseconds' : 'refused';
    const parsed = parse(toPlain(key === 'checks' ? named(parsableCheck(item)) : parsableService(item)), {
      numericDurations,
      // A service can have checks from a template in another file.
      isOfConsul: (at) => consulPaths?.has(placeOfValue(item, at).file) === true,
    });
    if (parsed.ok) {
      for (const warning of parsed.warnings) report('warning', item, path, warning, problems);
      return [{ definition: parsed.definition, tree: item, path }];
    }
    for (const error of parsed.errors) report('error', item, path, error, problems);
    return [];
  });
}

/** In files, a check without a name uses its id as the name, as in Consul. */
function named(check: SourceNode): SourceNode {
  if (check.kind !== 'map' || check.entries.has('name')) return check;
  const find = (wanted: readonly string[]) =>
    [...check.entries].find(([key]) => wanted.includes(key.toLowerCase().replaceAll('_', '')))?.[1];
  const id = find(['id', 'checkid']);
  if (id === undefined || find(['name']) !== undefined) return check;
  return map([...check.entries, ['name', id]], check.at);
}

/** Reports a problem that was found in the definition `item`, with its file and line. */
export function report(
  level: 'error' | 'warning',
  item: SourceNode,
  path: Path,
  found: DefinitionProblem,
  problems: Problems,
): void {
  // For an unknown key, report the position of the key; for an invalid value, that of the value.
  const unknown = found.message.startsWith(unknownKeyText);
  const at = unknown ? placeOfKey(item, found.path) : placeOfValue(item, found.path);
  const key = at.path?.[0] === 'defaults' ? at.path : [...path, ...found.path];
  problems[found.isRefused ? 'refusal' : level](at, key, found.message, found.suggestion);
}

function checksOf(service: Placed<ServiceDefinition>): Placed<CheckDefinition>[] {
  const { definition, tree, path } = service;
  const keys = tree.kind === 'map' ? [...tree.entries.keys()] : [];
  const spelled = (name: string) => keys.find((key) => key.toLowerCase() === name) ?? name;
  const single = valueAt(tree, [spelled('check')]) ? 1 : 0;
  return definition.checks.map((check, index) => {
    const inner = index < single ? [spelled('check')] : [spelled('checks'), index - single];
    return { definition: check, tree: valueAt(tree, inner) ?? tree, path: [...path, ...inner] };
  });
}

/**
 * Keeps one definition per id. A duplicate id within one file is an error. Across files, the later definition
 * replaces the earlier definition with a warning, unless `canReplace` forbids that. For example, the check of
 * one service must not replace the check of another service, because a service without a check always looks
 * healthy.
 */
function onePerId<Definition extends { readonly id: string }>(
  all: readonly Placed<Definition>[],
  what: string,
  problems: Problems,
  canReplace: (one: Definition, other: Definition) => boolean = () => true,
): Placed<Definition>[] {
  const byId = new Map<string, Placed<Definition>>();
  for (const placed of all) {
    const { definition, tree, path } = placed;
    const first = byId.get(definition.id);
    byId.set(definition.id, placed);
    if (first === undefined) continue;
    const where = formatPlace(first.tree.at);
    if (first.tree.at.file === tree.at.file || !canReplace(definition, first.definition)) {
      problems.error(
        tree.at,
        path,
        `the ${what} id "${definition.id}" is taken at ${where}; give it another id`,
      );
    } else {
      problems.warning(tree.at, path, `replaces the ${what} with the id "${definition.id}" at ${where}`);
    }
  }
  return [...byId.values()];
}

function reportUnknownServices(
  checks: ReadonlyArray<Placed<CheckDefinition>>,
  services: ReadonlyArray<Placed<ServiceDefinition>>,
  problems: Problems,
): void {
  const ids = new Set(services.map((service) => service.definition.id));
  for (const { definition, tree, path } of checks) {
    const { serviceId } = definition;
    if (serviceId === '' || ids.has(serviceId)) continue;
    problems.error(
      tree.at,
      path,
      `belongs to the service "${serviceId}", which this configuration does not define`,
    );
  }
}

/** Whether an agent with these settings runs the scripts in its files. */
export function allowsScripts(tree: SourceObject): boolean {
  return ['enable_script_checks', 'enable_local_script_checks'].some((key) => plainAt(tree, [key]) === true);
}

function reportForbiddenScripts(
  tree: SourceObject,
  checks: ReadonlyArray<Placed<CheckDefinition>>,
  options: DefinitionOptions,
  problems: Problems,
): void {
  if (allowsScripts(tree)) return;
  for (const { definition, tree, path } of checks) {
    if (!runsPrograms(definition.spec.type)) continue;
    const setting = 'enable_local_script_checks: true';
    if (options.complete) problems.error(tree.at, path, `runs a program, which is off: set ${setting}`);
    else problems.warning(tree.at, path, `runs a program, which an agent refuses unless it has ${setting}`);
  }
}
