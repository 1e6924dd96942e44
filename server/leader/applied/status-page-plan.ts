/**
 * Compares the `status_page` of a `rollcall apply` with the stored block. Each key is one definition, so a
 * file with only the notes leaves the groups as they are, unless it is applied with `--prune`. Each key
 * belongs to a file or to the web page.
 */

import { isDeepStrictEqual } from 'node:util';
import { ExpectedError } from '../../../proto/errors.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { editablePageKeys } from '../../../proto/schema/constants.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import type { AppliedChange } from '../../../proto/schema/rpc/applied.ts';
import {
  type AppliedPage,
  appliedPageLengthMax,
  appliedPageSchema,
} from '../../../proto/schema/status-page-settings.ts';
import { entriesOfNode, stillPublishedText } from '../../../proto/status-page/published-nodes.ts';
import { zoneOf } from '../../../proto/time/zone-rule.ts';
import { formatPath, type Path } from '../../../proto/wording/key-path.ts';
import { storedPage } from '../../state/fsm/applied/state.ts';
import type { State } from '../../state/fsm/state.ts';
import { entryOf } from './editor-keys.ts';
import { type NoticeMove, planNoticeMoves, whyNotPosted } from './notice-handover.ts';
import { takenOverText } from './notify-plan.ts';
import type { Plan } from './plan.ts';
import { refuseAbbreviations, type Zoning, zoneToStore } from './timezones.ts';

type PageState = Pick<State, 'appliedStatusPage' | 'statusKeysOfPage'>;

export interface StatusPagePlan {
  /** The JSON to store, or '' if no key is left. */
  readonly source: string;
  /** The keys that belong to the web page afterwards. */
  readonly statusKeys: readonly string[];
  readonly changes: readonly AppliedChange[];
  readonly notices: readonly NoticeMove[];
  readonly warnings: readonly string[];
  readonly unchanged: number;
  /** The nodes and services that the submitted block publishes. */
  readonly names: ReadonlyArray<readonly ['node' | 'service', string]>;
}

/**
 * `submitted` is the JSON of the block; without it nothing changes. Throws BAD_REQUEST, with a message that
 * begins with the invalid key.
 */
export function planStatusPage(
  state: PageState & Pick<State, 'customerNotices'> & Zoning['state'],
  submitted: string | undefined,
  prune: boolean,
  isForPage = false,
  clusterZone = 'UTC',
): StatusPagePlan {
  const { appliedStatusPage, statusKeysOfPage } = state;
  if (submitted === undefined)
    return {
      source: appliedStatusPage,
      statusKeys: statusKeysOfPage,
      notices: [],
      warnings: [],
      changes: [],
      unchanged: 0,
      names: [],
    };
  const { data: given, error } = parseUntrusted(appliedPageSchema, tryParseJson(fitting(submitted)));
  if (given === undefined) throw invalid(error.issues[0]!.path as Path, error.issues[0]!.message);
  refuseAbbreviations({ status_page: given });
  const kept = Object.entries(storedPage(state)).filter(([key]) => !prune || statusKeysOfPage.includes(key));
  const block: AppliedPage = { ...Object.fromEntries(kept), ...given };
  const stored = storedPage(state);
  const before = hasTimeWithoutZone(stored) ? stored : undefined;
  const written = block.timezone ?? zoneToStore(before, { state, owner: 'status_page', clusterZone });
  if (hasTimeWithoutZone(given) && !isForPage && written !== undefined) block.timezone = written;
  const timezone = zoneOf('status page', { written, ofCluster: clusterZone });
  if (isForPage && given.incidents) delete block.incidents;
  const statusKeys = editablePageKeys.filter((key) =>
    key in given ? isForPage : statusKeysOfPage.includes(key),
  );
  const changes = pageChanges(state, block, statusKeys);
  const notices = planNoticeMoves(state, { timezone, incidents: given.incidents }, isForPage);
  const refusal = whyNotPosted(notices);
  if (refusal !== null) throw invalid(['incidents'], refusal);
  return {
    source: sourceOfPage(block),
    statusKeys,
    changes: [...changes, ...notices.map(({ change }) => change)],
    notices,
    warnings: [
      ...changes.flatMap(({ name, wasFromPage, isForPage }) =>
        wasFromPage && !isForPage ? `status_page.${name}: ${takenOverText}` : [],
      ),
      ...notices.flatMap(({ change, content }) =>
        content === null
          ? `the ${change.name} is shown as this file has it, without what was changed or ended on the web page`
          : [],
      ),
    ],
    unchanged: Object.keys(given).filter((key) => key in block && !changes.some(({ name }) => name === key))
      .length,
    names: (given.groups ?? [])
      .flatMap(({ services }) => services)
      .map(({ service, node }) => (service === undefined ? ['node', node!] : ['service', service])),
  };
}

function hasTimeWithoutZone({ incidents: notices = [] }: AppliedPage): boolean {
  const times = notices.flatMap(({ start, end }) => (end ? [start, end] : start));
  return times.some((time) => !/:\d\d(?:\.\d+)? ?(?:Z|[+-]\d\d(?::?\d\d)?)$/i.test(time));
}

/** Returns the keys that get another value or another owner. `statusKeys` will belong to the web page. */
export function pageChanges(
  state: PageState,
  block: AppliedPage,
  statusKeys: readonly string[],
): AppliedChange[] {
  const stored = storedPage(state);
  return appliedPageSchema.keyof().options.flatMap((name): AppliedChange[] => {
    const [wasFromPage, isForPage] = [state.statusKeysOfPage.includes(name), statusKeys.includes(name)];
    if (isDeepStrictEqual(stored[name], block[name]) && wasFromPage === isForPage) return [];
    // The bytes of a logo would fill the terminal.
    const shown = (page: AppliedPage) =>
      name === 'logo' ? page.logo && `(an image, ${page.logo.length} characters)` : page[name];
    const [before = null, after = null] = [stored, block].map((page) => JSON.stringify(shown(page)));
    return [
      {
        kind: 'status_page',
        name,
        before,
        after,
        hosts: null,
        ...(wasFromPage && { wasFromPage }),
        ...(isForPage && { isForPage }),
      },
    ];
  });
}

/** Returns the JSON to store. Throws BAD_REQUEST if it is too large. */
export function sourceOfPage(block: AppliedPage): string {
  return Object.keys(block).length === 0 ? '' : fitting(JSON.stringify(block));
}

/** Says for each removed target or cron job what becomes of its entry in the block with the JSON `source`. */
export function stillPublishedWarnings(
  source: string,
  { removed }: Plan,
  statusKeys: readonly string[] = [],
): string[] {
  const page: AppliedPage = JSON.parse(source || '{}');
  return removed
    .filter(({ kind, name }) => kind !== 'fleet_checks' && entriesOfNode(page, name).length > 0)
    .map(({ name, source }) =>
      statusKeys.includes('groups')
        ? `the status page will no longer show ${entryOf(JSON.parse(source), 'title')[1] ?? name}`
        : stillPublishedText(name),
    );
}

function fitting(json: string): string {
  if (json.length <= appliedPageLengthMax) return json;
  throw invalid([], `must not be larger than ${appliedPageLengthMax / 1024} KiB: remove old notes`);
}

function invalid(path: Path, text: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `${formatPath(['status_page', ...path])}: ${text}`);
}
