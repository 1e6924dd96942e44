/**
 * Compares the definitions that `rollcall apply` submits with the stored ones, and builds the Raft command
 * that stores them.
 */

import { isDeepStrictEqual } from 'node:util';
import { ExpectedError } from '../../../proto/errors.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import { mapSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { withLabels } from '../../../proto/schema/check-labels.ts';
import { definitionKindNames, definitionKinds } from '../../../proto/schema/constants.ts';
import {
  type CronJob,
  type DefinitionKind,
  levelOfDefinition,
  uniqueName,
} from '../../../proto/schema/definitions/applied.ts';
import { appliedDefinitionsMax, type DefinitionSource } from '../../../proto/schema/rpc/applied.ts';
import { makeSecret } from '../../../proto/secrets/own-secrets.ts';
import { commandLevels, notFinalizedText } from '../../../proto/version.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import { type Definitions, type PutDefinition, takenName } from '../../state/fsm/applied/commands.ts';
import type { PrunedName } from '../../state/fsm/applied/pruned-table.ts';
import { type AppliedRow, cronCheckId } from '../../state/fsm/applied/state.ts';
import type { StoreCommand } from '../../state/fsm/applied/store-command.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import { sharedLimits } from '../../state/fsm/shared-limits.ts';
import type { State } from '../../state/fsm/state.ts';
import { detectionTimeOf } from '../targets/detection-time.ts';
import { type Editor, parseSubmitted, type Submitted } from './editor-rules.ts';
import type { NotifyPlan } from './notify-plan.ts';
import { findPruned, parseReturning, type Returned } from './pruned.ts';
import { hiddenChange } from './target-secrets.ts';

/** Maximum number of names that the event lists for each action (added, changed, removed). */
const namesMax = 100;
const valuesLengthMax = 32 * 1024;
export const cronCheckName = 'Cron job';

/** A definition from the request, together with the stored row that it replaces. */
export type Given = {
  [Kind in DefinitionKind]: Submitted<Kind> & Returned & { readonly kind: Kind };
}[DefinitionKind];

export interface Plan {
  /**
   * Version of the stored definitions (`appliedRevision`) at the start of the comparison. The command is
   * rejected if another `rollcall apply` has changed them since.
   */
  readonly after: number;
  readonly given: readonly Given[];
  /** The definitions in `given` that are new, differ from the stored ones, or get another owner. */
  readonly changed: readonly Given[];
  readonly removed: readonly AppliedRow[];
  /** The pruned definitions that `rollcall remove` erases. */
  readonly erased?: readonly PrunedName[] | undefined;
}

/**
 * Compares the submitted definitions with the stored ones. Throws BAD_REQUEST if a definition is invalid, a
 * name is used twice or by another node, or there are too many definitions.
 */
export function* planApply(
  state: Readonly<State>,
  sources: readonly DefinitionSource[],
  prune: boolean,
  editor: Editor = null,
  isForPage = false,
  through?: string,
  timezone?: string,
  isReview = false,
): Work<Plan> {
  const after = state.appliedRevision;
  // This needs no parsing, which takes long. A target has at least one check.
  refuseTooMany(sources);
  const given = new Map<string, Given>();
  const counts = { fleet_checks: 0, targets: 0, cron_jobs: 0 };
  for (const { kind, source } of sources) {
    const at = `${kind}[${counts[kind]++}]`;
    const value = tryParseJson(source) ?? null;
    const result = parseReturning(state, { kind, given: value, editor, isReview }, (known) =>
      parseSubmitted(
        known,
        kind,
        value,
        editor,
        isForPage && kind !== 'fleet_checks',
        through,
        timezone,
        isReview,
      ),
    );
    if (!result.ok) {
      const { path, message } = result.errors[0]!;
      throw invalid(`${[at, ...path].join('.')}: ${message}`);
    }
    const { definition } = result.definition;
    // A server that goes back to the previous version must be able to read all stored definitions.
    if (state.level < commandLevels.supported && levelOfDefinition(kind, JSON.parse(source)) > state.level)
      throw invalid(notFinalizedText(`${at}: a key of "${definition.name}"`));
    const key = uniqueName(kind, definition.name);
    if (given.has(key)) throw invalid(`${at}: the name "${definition.name}" is used twice`);
    given.set(key, { kind, ...result.definition } as Given);
    yield;
  }
  const all = [...given.values()];
  const replaced = new Set(all.map(({ before }) => before));
  const others = definitionKinds
    .flatMap((kind) => [...state.applied[kind].values()])
    .filter((row) => !replaced.has(row));
  const changed = all.filter(({ isUnchanged }) => !isUnchanged);
  const isPruned = (row: AppliedRow) =>
    prune && !row.isFromPage && (editor === null || row.creator !== undefined);
  const removed = others.filter(isPruned);
  const kept = others.filter((row) => !isPruned(row));
  const parsed = yield* mapSliced(kept, (row) => ({
    kind: row.kind,
    source: row.source,
    definition: parsedOrNull(row.kind, row),
  }));
  refuseTooMany([...all, ...parsed]);
  const put = changed.map(({ kind, source, definition }) => ({ kind, source, name: definition.name }));
  const taken = takenName(state, { put, remove: removed });
  if (taken !== null) throw invalid(taken);
  return { after, given: all, changed, removed };
}

/** Plans the removal of the named definitions. Each name that is neither stored nor pruned gets a warning. */
export function* planRemoval(
  state: Readonly<State>,
  kind: DefinitionKind,
  names: readonly string[],
  editor: Editor = null,
): Work<{ plan: Plan; warnings: string[] }> {
  const after = state.appliedRevision;
  const removed: AppliedRow[] = [];
  const erased: PrunedName[] = [];
  const warnings: string[] = [];
  for (const name of new Set(names)) {
    const row = state.applied[kind].get(name);
    if (row !== undefined) removed.push(row);
    else if (findPruned(state, { kind, name }, editor)) erased.push({ kind, name });
    else
      warnings.push(
        `there is no ${definitionKindNames[kind]} "${name}": ${removalAdvice(state, kind, name)}`,
      );
    yield;
  }
  return { plan: { after, given: [], changed: [], removed, erased }, warnings };
}

function removalAdvice({ applied }: Readonly<State>, kind: DefinitionKind, name: string): string {
  const other = definitionKinds.find((each) => applied[each].has(name));
  if (other !== undefined) return `it is a ${definitionKindNames[other]}`;
  const near = suggest(name, applied[kind].keys());
  if (near !== undefined) return `did you mean "${near}"?`;
  const local =
    kind === 'fleet_checks'
      ? ". For a host's own check, edit the files of that host and run `rollcall reload` there"
      : '';
  return `\`rollcall export\` shows what was applied${local}`;
}

function refuseTooMany(
  all: ReadonlyArray<DefinitionSource & { definition?: Given['definition'] | null }>,
): void {
  const counts = { fleet_checks: 0, targets: 0, cron_jobs: 0 };
  let length = 0;
  for (const { kind, source, definition } of all) {
    counts[kind] += definition && 'checks' in definition ? definition.checks.length : 1;
    length += source.length;
  }
  const full = definitionKinds.find((kind) => counts[kind] > appliedDefinitionsMax[kind]);
  if (full !== undefined) {
    const what = full === 'targets' ? 'checks of targets' : full;
    throw invalid(
      `the servers would have ${counts[full]} ${what}, and the limit is ${appliedDefinitionsMax[full]}`,
    );
  }
  if (length > sharedLimits.definitions.max) {
    throw invalid(
      `the servers would have more than ${sharedLimits.definitions.max / 1024 / 1024} MiB of definitions`,
    );
  }
}

function invalid(message: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', message);
}

/**
 * Who changes the definitions. `by` may be an unverified name that the API client sent. `token` is the
 * accessor id that the server has verified, or ''.
 */
export interface Author {
  readonly by: string;
  readonly token: string;
  /** Set if the token has the rights of an editor, but not of an operator. */
  readonly isEditor?: boolean;
}

/** Returns the `author` of the Raft commands `definitions.store` and `fleet.edit`. */
export function storedAuthorOf({ changed }: Plan, { by }: Author) {
  const marked = changed.filter(({ marks }) => Object.keys(marks).length > 0);
  return { by, marks: marked.map(({ definition, marks }) => [definition.name, marks] as const) };
}

export function commandOf(
  { after, changed, removed, erased = [] }: Plan,
  author: Author,
  datacenter: string,
  { block, changes }: Pick<NotifyPlan, 'block' | 'changes'> = { block: null, changes: [] },
  ofStatusPage: NotifyPlan['changes'] = [],
): Definitions & Pick<StoreCommand, 'returned' | 'erase'> {
  const returned = changed.flatMap(({ kind, definition, returned }) =>
    returned
      ? { kind, name: definition.name, ...(kind === 'cron_jobs' && { graceMs: definition.graceMs }) }
      : [],
  );
  const remove = removed.map(({ kind, name }) => ({ kind, name }));
  return {
    after,
    datacenter,
    put: changed.map(putOf),
    remove,
    ...(returned.length > 0 && { returned }),
    ...(erased.length > 0 && { erase: erased }),
    ...(changes.length > 0 && { notify: block === null ? '' : JSON.stringify(block) }),
    event: eventOf({ changed, removed, erased }, [...changes, ...ofStatusPage], author),
  };
}

function putOf({ kind, source, definition, before, clusterZone }: Given): PutDefinition {
  const common = { kind, name: definition.name, source, ...(clusterZone && { clusterZone }) };
  if (kind === 'fleet_checks') return { ...common, select: definition.select };
  const { meta, title } = definition;
  const described = { meta, ...(title && { title }) };
  if (kind === 'targets') {
    const checks = definition.checks.map(({ definition: check }) => {
      const { id, name, notes, spec } = check;
      return { id, name, notes, type: spec.type, definition: withLabels(check) };
    });
    const detection = definition.checks.map((check) => detectionTimeOf(check.definition));
    return { ...common, detection, node: { address: definition.address, ...described, checks } };
  }
  // The check of a cron job has no start period (the grace time of a new check). It also does not count as
  // failing while it waits for the job's first run.
  const labels = withLabels({ ...definition, startPeriodMs: 0, cron: definition.schedule });
  const check = {
    id: cronCheckId,
    name: cronCheckName,
    notes: definition.notes,
    type: 'cron_job',
    definition: labels,
  };
  const isSame = before !== undefined && hasSameTimes(parsedOrNull(kind, before), definition);
  return {
    ...common,
    node: { address: '', ...described, checks: [check] },
    ...(!isSame && { schedule: { secret: makeSecret(hostRandom()) } }),
  };
}

function hasSameTimes(before: CronJob | null, job: CronJob): boolean {
  return before?.graceMs === job.graceMs && isDeepStrictEqual(before.schedule, job.schedule);
}

/** Returns the old and new values without their secrets, of as many changes as an event has room for. */
function valuesOf({ changed, removed }: Pick<Plan, 'changed' | 'removed'>, ofBlocks: NotifyPlan['changes']) {
  const ofDefinitions = [
    ...changed.map(({ kind, definition: { name }, before, source }) => ({
      kind,
      name,
      before: before?.source ?? null,
      after: source,
    })),
    ...removed.map(({ kind, name, source }) => ({ kind, name, before: source, after: null })),
  ];
  let room = valuesLengthMax;
  return [
    ...ofBlocks,
    ...ofDefinitions.slice(0, namesMax).map((each) => hiddenChange(each, false, true)),
  ].flatMap(({ kind, name, before, after }) => {
    const length = `${name}${before}${after}`.length;
    if (length > room) return [];
    room -= length;
    return {
      Kind: kind,
      Name: name,
      Before: JSON.parse(before ?? 'null'),
      After: JSON.parse(after ?? 'null'),
    };
  });
}

/** Builds the `definitions.applied` event. */
function eventOf(
  { changed, removed, erased = [] }: Pick<Plan, 'changed' | 'removed' | 'erased'>,
  ofBlocks: NotifyPlan['changes'],
  { by, token, isEditor }: Author,
): Definitions['event'] {
  const namesOf = (list: readonly Given[]) => list.map(({ kind, definition: { name } }) => ({ kind, name }));
  const actions = Object.entries({
    Added: [
      ...namesOf(changed.filter(({ before }) => before === undefined)),
      ...ofBlocks.filter(({ before }) => before === null),
    ],
    Changed: [
      ...namesOf(changed.filter(({ before }) => before !== undefined)),
      ...ofBlocks.filter(({ before, after }) => before !== null && after !== null),
    ],
    Removed: [...removed, ...ofBlocks.filter(({ after }) => after === null)],
  });
  const wordsOf = ({ kind, name }: { kind: keyof typeof definitionKindNames; name: string }) =>
    kind === 'notify' && name === 'heartbeat' ? 'the heartbeat' : `${definitionKindNames[kind]} ${name}`;
  const what = actions
    .filter(([, names]) => names.length > 0)
    .map(([action, names]) => `${action.toLowerCase()} ${joinNames(names.map(wordsOf))}`);
  if (erased.length > 0) what.push(`erased the pruned ${joinNames(erased.map(wordsOf))}`);
  const lists = actions.map(([action, names]) => [
    action,
    { Count: names.length, Names: names.slice(0, namesMax).map(({ kind, name }) => `${kind}/${name}`) },
  ]);
  const Changes = valuesOf({ changed, removed }, ofBlocks);
  const omitted = changed.length + removed.length + ofBlocks.length - Changes.length;
  return {
    Output: `${by || (isEditor ? 'An editor' : 'The operator')} ${what.join('; ')}`,
    Evidence: {
      By: by,
      AccessorID: token,
      ...Object.fromEntries(lists),
      Changes,
      ...(omitted > 0 && { ChangesOmitted: omitted }),
    },
  };
}
