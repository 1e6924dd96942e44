/** Reads the checks for `rollcall check test`, from an agent's files or from files for `rollcall apply`. */
import { accessSync, constants } from 'node:fs';
import { fleetKinds } from '../../proto/schema/constants.ts';
import { parseFleetDefinition } from '../../proto/schema/definitions/fleet.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { fleetRights } from '../../proto/schema/fleet-rights.ts';
import { readFleetFiles } from '../config/definitions/fleet-files.ts';
import { hostRootIn } from '../config/host-root.ts';
import { loadConfig } from '../config/load.ts';
import type { Problem } from '../config/problems.ts';
import { allChecks } from '../config/reload/config-diff.ts';
import { collectSecrets, referenceMarks } from '../config/sources/env-and-file-refs.ts';
import { admit, admitTarget } from '../local/fleet/admit.ts';
import type { Io } from './terminal.ts';
import { hostForFiles } from './validate/as-service.ts';
import { areForApply } from './validate/file-kind.ts';

export interface CheckInFile {
  /** For a check of a target, `TARGET/CHECK`. */
  readonly id: string;
  /** What else selects the check in `FILE#ID`, such as its service or target. */
  readonly otherNames: readonly string[];
  /** Null for a cron job. */
  readonly definition: CheckDefinition | null;
  /** Why a run on this machine would say nothing about the check, or null. */
  readonly obstacle: string | null;
}

export interface ChecksOfFiles {
  readonly isForApply: boolean;
  /** The valid checks, also if `problems` has errors. */
  readonly checks: readonly CheckInFile[];
  readonly problems: readonly Problem[];
  readonly secrets: readonly string[];
  readonly hostRoot: string | null;
}

/** Whoever tests a file runs it with their own rights, so no host's `applied_checks` restricts it. */
const policy = { enabled: true, allow: fleetRights };

export async function readChecks(path: string, addsHostChecks: boolean, io: Io): Promise<ChecksOfFiles> {
  if (await areForApply([path], io)) return readApplied(path);
  const request = { paths: [path], flags: {}, partial: true, addsHostChecks };
  const { definitions, problems, tree } = await loadConfig(request, await hostForFiles([path], io));
  const checks = allChecks(definitions).map((check) => {
    const service = definitions.services.find(({ checks }) => checks.includes(check));
    return entryOf(check, '', service ? [service.id, service.name] : []);
  });
  return { isForApply: false, checks, problems, secrets: collectSecrets(tree), hostRoot: hostRootIn(tree) };
}

async function readApplied(path: string): Promise<ChecksOfFiles> {
  const { definitions, problems } = await readFleetFiles([path]);
  const checks: CheckInFile[] = [];
  for (const kind of fleetKinds) {
    for (const value of definitions[kind] ?? []) {
      const parsed = parseFleetDefinition(kind, value);
      if (!parsed.ok) continue;
      const { definition: given } = parsed;
      const { name } = given;
      if ('checks' in given) {
        for (const [at, check] of (await admitTarget(given.checks, policy)).entries()) {
          const named = { ...check, id: `${name}/${check.id}` };
          checks.push(entryOf(named, given.checks[at]!.source ?? '', [name, check.id]));
        }
      } else if ('definition' in given)
        checks.push(entryOf(await admit(given, policy), given.source ?? '', []));
      else
        checks.push({ id: name, otherNames: [], definition: null, obstacle: 'a cron job reports by itself' });
    }
  }
  return { isForApply: true, checks, problems, secrets: [], hostRoot: null };
}

/** `source` is the JSON of an applied check before its references were resolved, or ''. */
function entryOf(definition: CheckDefinition, source: string, otherNames: string[]): CheckInFile {
  return { id: definition.id, otherNames, definition, obstacle: obstacleOf(definition, source) };
}

function obstacleOf({ spec }: CheckDefinition, source: string): string | null {
  if (spec.type === 'ttl') return 'a TTL check gets its status from outside';
  if (spec.type === 'alias' || spec.type === 'clock') return `a check of type ${spec.type} needs an agent`;
  // A check that is refused although it has all its values is invalid. It runs, and fails with the reason.
  const marks = [...(spec.type === 'refused' ? source : JSON.stringify(spec)).matchAll(referenceMarks)];
  const isMissing = ([, kind, name]: RegExpMatchArray) =>
    spec.type !== 'refused' || (kind === 'env' ? process.env[name!] === undefined : !canRead(name!));
  const [mark] = marks.find(isMissing) ?? [];
  return mark === undefined ? null : `${mark} has no value on this machine`;
}

function canRead(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}
