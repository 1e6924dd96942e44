/**
 * Compares the `notify` block of a `rollcall apply` with the stored block. Each receiver is one definition,
 * and so is each other key, such as `routes`. As with all definitions, only `--prune` removes those that the
 * files lack, except the receivers and the heartbeat of the web page.
 */

import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { definitionKindNames } from '../../../proto/schema/constants.ts';
import { levelOfKeys } from '../../../proto/schema/definitions/key-levels.ts';
import {
  appliedNotifyMax,
  findAppliedError,
  plainValueAt,
  useFiles,
} from '../../../proto/schema/notify/applied.ts';
import { reportNotifyMistakes } from '../../../proto/schema/notify/mistakes.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { AppliedChange } from '../../../proto/schema/rpc/applied.ts';
import { notFinalizedText } from '../../../proto/version.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { formatPath, type Path } from '../../../proto/wording/key-path.ts';
import type { State } from '../../state/fsm/state.ts';
import { hideSecrets, withStoredSecrets } from './notify-secrets.ts';
import { keptZoneText, refuseAbbreviations, withZones, type Zoning } from './timezones.ts';

export const takenOverText = 'the web page can no longer change a definition that a file takes over';

export const pageCanEdit = (receiverType: unknown) => receiverType !== 'exec';

/** The key of a definition in `pageReceivers`. The name of a receiver has no space, so no two keys are equal. */
export const pageKeyOf = ({ kind, name }: Pick<AppliedChange, 'kind' | 'name'>) =>
  kind === 'receivers' ? name : `${kind} ${name}`;
export const heartbeatKey = pageKeyOf({ kind: 'notify', name: 'heartbeat' });

export interface NotifyPlan {
  /** The block to store, or null if the servers are to use their files. */
  readonly block: NotifySettings | null;
  /** The differences, without secrets. */
  readonly changes: readonly AppliedChange[];
  readonly unchanged: number;
  readonly warnings: readonly string[];
}

interface PlanOptions {
  readonly prune: boolean;
  readonly datacenter: string;
  readonly isForPage?: boolean;
  /** That of the cluster. */
  readonly timezone?: string;
  /** The block whose secrets `(hidden)` stands for. Default: the stored one. */
  readonly known?: NotifySettings;
}

/**
 * `source` is the JSON of the submitted block. Throws BAD_REQUEST, with a message that begins with the
 * invalid key.
 */
export function planNotify(
  state: Pick<State, 'appliedNotify' | 'pageReceivers' | 'level'> & Zoning['state'],
  source: string,
  { prune, datacenter, isForPage = false, timezone = 'UTC', known }: PlanOptions,
): NotifyPlan {
  requireFitting(source);
  const stored: NotifySettings = JSON.parse(state.appliedNotify || '{}');
  const submitted = tryParseJson(source);
  const ofPage = stored.receivers?.filter(({ name }) => state.pageReceivers.has(name)) ?? [];
  const pageNames = ofPage.map(({ name }) => name);
  if (submitted === useFiles && ofPage.length > 0)
    throw invalid(
      [],
      `"${useFiles}" would switch off the receivers of the web page. If that is intended, first run \`rollcall remove receiver ${pageNames.join(' ')}\``,
    );
  const heartbeat = state.pageReceivers.has(heartbeatKey) ? stored.heartbeat : undefined;
  if (submitted === useFiles && heartbeat)
    throw invalid([], `"${useFiles}" would stop the heartbeat of the web page: first remove it there`);
  if (submitted === useFiles)
    return { block: null, changes: changesOf(stored, {}), unchanged: 0, warnings: [] };
  const valid = validated(isRecord(submitted) ? withSecrets(submitted, known ?? stored) : submitted);
  refuseAbbreviations({ notify: valid });
  const zoning = { state, owner: 'routes', clusterZone: timezone };
  const { value: routes, keptZone } = withZones(valid.routes ?? [], stored.routes ?? [], zoning);
  const given = valid.routes ? validated({ ...valid, routes }) : valid;
  const givenParts = partsOf(given);
  if (givenParts.size === 0)
    throw invalid([], `is empty. To remove the applied rules, write \`notify: ${useFiles}\``);
  const unpruned = { ...(ofPage.length > 0 && { receivers: ofPage }), ...(heartbeat && { heartbeat }) };
  const block = merged(prune ? unpruned : stored, given);
  requireStorable(block, state.level);
  const warnings = keptZone ? [`notify.routes: a route ${keptZoneText(keptZone)}`] : [];
  reportNotifyMistakes(block, { complete: true, datacenter }, (level, path, message, suggestion) => {
    const text = suggestion ? `${message}; did you mean "${suggestion}"?` : message;
    // Stored rules that would be refused today stop no change of another key, such as the heartbeat.
    if (level === 'error' || (level === 'refusal' && (given.receivers || given.routes)))
      throw invalid(path, text);
    warnings.push(`${formatPath(['notify', ...path])}: ${text}`);
  });
  const ofPageParts = partsOf(unpruned);
  const kept = [...partsOf(block).keys()].filter((name) => !givenParts.has(name) && !ofPageParts.has(name));
  if (kept.length > 0 && given.receivers !== undefined)
    warnings.push(
      `the servers keep what was applied earlier and is not in these files: ${joinNames(kept)}. To remove that, apply all your files with --prune`,
    );
  if (prune && given.receivers?.length === 0 && ofPage.length > 0)
    warnings.push(
      `--prune keeps the receivers of the web page, which are still notified: ${joinNames(pageNames)}`,
    );
  const { receivers = [] } = given;
  const toPage = receivers.flatMap(({ name, type }) => (isForPage && pageCanEdit(type) ? [name] : []));
  const givenOfPage = pageNames.filter((name) => receivers.some((each) => each.name === name));
  if (given.heartbeat && heartbeat) givenOfPage.push(heartbeatKey);
  if (given.heartbeat && isForPage) toPage.push(heartbeatKey);
  const taken = givenOfPage.filter((name) => !toPage.includes(name));
  if (taken.length > 0) warnings.push(`${joinNames(taken)}: ${takenOverText}`);
  const changes = changesOf(stored, block, givenOfPage, toPage);
  const unchanged = givenParts.size - changes.filter(({ after }) => after !== null).length;
  return { block, changes, unchanged, warnings };
}

/** Throws BAD_REQUEST if the block is invalid, is too large, or needs a higher command level. */
export function requireStorable(block: NotifySettings, level: number): void {
  requireFitting(JSON.stringify(validated(block)));
  if (levelOfKeys('notify', block) > level) throw invalid([], notFinalizedText('one of its keys'));
}

function invalid(path: Path, text: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `${formatPath(['notify', ...path])}: ${text}`);
}

function requireFitting(json: string): void {
  if (json.length > appliedNotifyMax.length)
    throw invalid([], `must not be larger than ${appliedNotifyMax.length / 1024} KiB`);
}

function validated(block: unknown): NotifySettings {
  const error = findAppliedError(block);
  if (error !== null) throw invalid(error.path, error.message);
  return block as NotifySettings;
}

function withSecrets(given: Record<string, unknown>, stored: NotifySettings): object {
  const { receivers, heartbeat } = given;
  const invalidIn =
    (...at: Path) =>
    (path: Path, text: string) =>
      invalid([...at, ...path], text);
  const fill = (receiver: unknown, index: number) => {
    const name = plainValueAt(receiver, ['name']);
    const before = stored.receivers?.find((each) => each.name === name);
    return withStoredSecrets(receiver, before, invalidIn('receivers', index));
  };
  return {
    ...given,
    ...(Array.isArray(receivers) && { receivers: receivers.map(fill) }),
    ...(isRecord(heartbeat) && {
      heartbeat: withStoredSecrets(heartbeat, stored.heartbeat, invalidIn('heartbeat')),
    }),
  };
}

/** The given receivers come first, so that an index in an error message is also the index in the request. */
function merged(stored: NotifySettings, given: NotifySettings): NotifySettings {
  const { receivers } = given;
  const others = (stored.receivers ?? []).filter(
    ({ name }) => !receivers?.some((each) => each.name === name),
  );
  return { ...stored, ...given, ...(receivers && { receivers: [...receivers, ...others] }) };
}

/**
 * Returns the definitions in a block by their names, such as `receiver ops` and `notify routes`. An empty
 * list of receivers is a definition too, because it overrides the receivers in the servers' files.
 */
export function partsOf(block: NotifySettings) {
  const { receivers = [], ...others } = block;
  const parts = [
    ...receivers.map((value) => ({ kind: 'receivers' as const, name: value.name, value })),
    ...Object.entries(receivers.length === 0 ? block : others).map(([name, value]) => ({
      kind: 'notify' as const,
      name,
      value,
    })),
  ];
  return new Map(parts.map((part) => [`${definitionKindNames[part.kind]} ${part.name}`, part]));
}

/**
 * `ofPage` has the keys of the given definitions that belong to the page, and `toPage` those that `--for-page`
 * stores. One in only one of the lists counts as changed, even if its settings stay the same.
 */
export function changesOf(
  stored: NotifySettings,
  block: NotifySettings,
  ofPage: readonly string[] = [],
  toPage: readonly string[] = [],
): AppliedChange[] {
  const [old, next] = [partsOf(stored), partsOf(block)];
  return [...new Map([...next, ...old])].flatMap(([key, { kind, name }]) => {
    const [before, after] = [old.get(key)?.value, next.get(key)?.value];
    const wasFromPage = ofPage.includes(pageKeyOf({ kind, name }));
    const isForPage = toPage.includes(pageKeyOf({ kind, name }));
    if (wasFromPage === isForPage && isDeepStrictEqual(before, after)) return [];
    const hasSecrets = kind === 'receivers' || name === 'heartbeat';
    const shown = (value: unknown) =>
      value === undefined ? null : JSON.stringify(hasSecrets ? hideSecrets(value, before) : value);
    return [
      {
        kind,
        name,
        before: shown(before),
        after: shown(after),
        hosts: null,
        ...(wasFromPage && { wasFromPage }),
        ...(isForPage && { isForPage }),
      },
    ];
  });
}
