/**
 * Compares the `status_page` of a `rollcall apply` with the stored block. Each key is one definition, so a
 * file with only the notes leaves the groups as they are, unless it is applied with `--prune`.
 */

import { ExpectedError } from '../../../proto/errors.ts';
import { appliedPageLevel, customerNoticeLevel, noticeKindLevel } from '../../../proto/schema/constants.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import type { FleetChange } from '../../../proto/schema/rpc/fleet.ts';
import {
  type AppliedPage,
  appliedPageLengthMax,
  appliedPageSchema,
} from '../../../proto/schema/status-page-settings.ts';
import { formatPath, type Path } from '../../../proto/text/key-path.ts';
import { hasZone } from '../../../proto/text/period.ts';
import { publishesNode, stillPublishedText } from '../../../proto/text/published-nodes.ts';
import { tryParseJson } from '../../../proto/text/try-parse-json.ts';
import { notFinalizedText } from '../../../proto/version.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Plan } from './plan.ts';

export interface StatusPagePlan {
  /** The JSON to store, or '' if no key is left. */
  readonly source: string;
  readonly changes: readonly FleetChange[];
  readonly unchanged: number;
  /** The nodes and services that the submitted block publishes. */
  readonly names: ReadonlyArray<readonly ['node' | 'service', string]>;
}

/**
 * `submitted` is the JSON of the block; without it nothing changes. Throws BAD_REQUEST, with a message that
 * begins with the invalid key.
 */
export function planStatusPage(
  state: Pick<State, 'appliedStatusPage' | 'level'>,
  submitted: string | undefined,
  prune: boolean,
): StatusPagePlan {
  if (submitted === undefined)
    return { source: state.appliedStatusPage, changes: [], unchanged: 0, names: [] };
  const { data: given, error } = parseUntrusted(appliedPageSchema, tryParseJson(fitting(submitted)));
  if (given === undefined) throw invalid(error.issues[0]!.path as Path, error.issues[0]!.message);
  const stored: AppliedPage = JSON.parse(state.appliedStatusPage || '{}');
  const block = prune ? given : { ...stored, ...given };
  const changes = appliedPageSchema.keyof().options.flatMap((name): FleetChange[] => {
    const [before = null, after = null] = [stored, block].map((each) => JSON.stringify(each[name]));
    return before === after ? [] : [{ kind: 'status_page', name, before, after, hosts: null }];
  });
  if (changes.length > 0 && state.level < appliedPageLevel)
    throw new ExpectedError('BAD_REQUEST', notFinalizedText('applying status_page'));
  const hasZones = (given.incidents ?? []).every(({ start, end = start }) => hasZone(start) && hasZone(end));
  if (!hasZones && state.level < customerNoticeLevel)
    throw invalid(['incidents'], notFinalizedText('a time without a zone'));
  if (given.incidents?.some(({ kind }) => kind !== undefined) && state.level < noticeKindLevel)
    throw invalid(['incidents'], notFinalizedText('the kind of a notice'));
  return {
    source: Object.keys(block).length === 0 ? '' : fitting(JSON.stringify(block)),
    changes,
    unchanged: Object.keys(given).length - changes.filter(({ after }) => after !== null).length,
    names: (given.groups ?? [])
      .flatMap(({ services }) => services)
      .map(({ service, node }) => (service === undefined ? ['node', node!] : ['service', service])),
  };
}

/** Returns a warning for each removed target or cron job that the block with the JSON `source` still names. */
export function stillPublishedWarnings(source: string, { removed }: Plan): string[] {
  const page: AppliedPage = JSON.parse(source || '{}');
  const isNamed = ({ kind, name }: Plan['removed'][number]) =>
    kind !== 'fleet_checks' && publishesNode(page, name);
  return removed.filter(isNamed).map(({ name }) => stillPublishedText(name));
}

function fitting(json: string): string {
  if (json.length <= appliedPageLengthMax) return json;
  throw invalid([], `must not be larger than ${appliedPageLengthMax / 1024} KiB: remove old notes`);
}

function invalid(path: Path, text: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `${formatPath(['status_page', ...path])}: ${text}`);
}
