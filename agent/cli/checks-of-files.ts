/** Reads the checks for `rollcall check test`, from an agent's files or from files for `rollcall apply`. */
import { accessSync, constants } from 'node:fs';
import { isInImage } from '../../checks/host/image.ts';
import {
  type AppliedPolicy,
  appliedRights,
  defaultAppliedPolicy,
  filesNamedIn,
  refusalOf,
  rightsIn,
  rightsNeeded,
} from '../../proto/schema/applied-rights.ts';
import { definitionKinds } from '../../proto/schema/constants.ts';
import { parseAppliedDefinition } from '../../proto/schema/definitions/applied.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { readAppliedFiles } from '../config/definitions/applied-files.ts';
import { allowsScripts } from '../config/definitions/definitions.ts';
import { hostRootIn } from '../config/host-root.ts';
import { type LoadResult, loadConfig } from '../config/load.ts';
import type { Problem } from '../config/problems.ts';
import { allChecks } from '../config/reload/config-diff.ts';
import { collectSecrets, referenceMarks } from '../config/sources/env-and-file-refs.ts';
import { fromPlain, placeOfSource, plainAt, type SourceObject } from '../config/sources/source-tree.ts';
import { admit, admitTarget } from '../local/applied/admit.ts';
import { findEnrolledConfig } from './enrollment/local-tokens.ts';
import { defaultConfigDir, defaultHttpAddress } from './enrollment/own-address.ts';
import type { Io } from './terminal.ts';
import { hostForFiles } from './validate/as-service.ts';
import { areForApply, readEarly } from './validate/file-kind.ts';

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
  /** Why the agent of this host would refuse checks of a file for `apply`, one sentence for each. */
  readonly refusals: readonly string[];
  readonly secrets: readonly string[];
  readonly hostRoot: string | null;
}

/** Whoever tests a file runs it with their own rights, so no host's `applied_checks` restricts it. */
const policy = { enabled: true, allow: appliedRights };

export async function readChecks(path: string, addsHostChecks: boolean, io: Io): Promise<ChecksOfFiles> {
  const folder = findEnrolledConfig(io.ownAddress ?? defaultHttpAddress, io) ?? defaultConfigDir;
  const agent = await loadConfig({ paths: [folder], flags: {}, partial: true });
  // In the container, a check must see the same host as in the agent, although another file sets `host_root`.
  const hostRoot = isInImage() ? hostRootIn(agent.tree) : null;
  if (await areForApply([path], await readEarly([path]), io))
    return { ...(await readApplied(path, policyOf(agent))), hostRoot };
  // Scripts need no warning if another file of this host's agent allows them.
  const allowed = allowsScripts(agent.tree) ? { enable_local_script_checks: true } : {};
  const extra = fromPlain(allowed, placeOfSource(folder)) as SourceObject;
  const request = { paths: [path], flags: {}, partial: true, addsHostChecks, extra };
  const { definitions, problems, tree } = await loadConfig(request, await hostForFiles([path], io));
  const checks = allChecks(definitions).map((check) => {
    const service = definitions.services.find(({ checks }) => checks.includes(check));
    return entryOf(check, '', service ? [service.id, service.name] : []);
  });
  const read = { isForApply: false, checks, problems, refusals: [], secrets: collectSecrets(tree) };
  return { ...read, hostRoot: hostRootIn(tree) ?? hostRoot };
}

/** Returns `applied_checks` of an agent. If its files are missing or unreadable, everything is allowed. */
function policyOf({ tree, files, problems }: LoadResult): AppliedPolicy {
  if (files.length === 0 || problems.some(({ level }) => level === 'error')) return policy;
  const { enabled, allow } = {
    ...defaultAppliedPolicy,
    ...(plainAt(tree, ['applied_checks']) as Partial<AppliedPolicy>),
  };
  return { enabled, allow: rightsIn(allow) };
}

async function readApplied(path: string, ofAgent: AppliedPolicy) {
  const { definitions, problems } = await readAppliedFiles([path]);
  const checks: CheckInFile[] = [];
  for (const kind of definitionKinds) {
    for (const value of definitions[kind] ?? []) {
      const parsed = parseAppliedDefinition(kind, value);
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
  const refusals = checks.flatMap(({ id, definition }) => {
    const rights = definition ? rightsNeeded(definition.spec, '') : [];
    const reason = rights.length > 0 && refusalOf(ofAgent, rights);
    return reason ? `the agent of this host would refuse ${id}: ${reason}` : [];
  });
  return { isForApply: true, checks, problems, refusals, secrets: [] };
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
  if (mark !== undefined) return `${mark} has no value on this machine`;
  const file = filesNamedIn(spec).find((path) => !canRead(path));
  return file === undefined ? null : `the file ${file} cannot be read on this machine`;
}

function canRead(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}
