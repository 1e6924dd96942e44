/** Finds the silences and maintenance that still hold notifications back once some of them have ended. */
import type { ListedCheck, ListedNode } from '../../../proto/schema/lists.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { covers, ofNode, type Silenceable } from './silence-match.ts';

export interface Rows {
  readonly nodes: readonly ListedNode[];
  readonly checks: readonly ListedCheck[];
}

export interface RemainingMutes {
  readonly silences: readonly ApiSilence[];
  /** The reasons of the maintenance modes, by the title of their node. */
  readonly modes: ReadonlyMap<string, string>;
  /** Whether they cover all that the ending silences cover. */
  readonly coverAll: boolean;
}

/** `rows` must have all that `ending` covers, and its sites. Returns null if `ending` covers none of the rows. */
export function remainingMutes(
  ending: readonly ApiSilence[],
  all: readonly ApiSilence[],
  { nodes, checks }: Rows,
  datacenter: string,
): RemainingMutes | null {
  const byName = new Map(nodes.map((node) => [node.Name, node]));
  const active = all.filter(({ ActiveUntil }) => ActiveUntil !== '');
  const others = active.filter(({ ID }) => !ending.some((each) => each.ID === ID));
  // A target or cron job fails only through its checks.
  const subjects = [
    ...nodes.flatMap((node): Silenceable[] =>
      node.Kind === 'host' || node.Kind === 'site'
        ? [{ ...ofNode(node), Maintenance: node.Maintenance }]
        : [],
    ),
    ...checks.map((check) => {
      const node = byName.get(check.Node);
      return { ...check, site: node && ofNode(node).site };
    }),
  ]
    .map((subject) => ({ ...subject, Labels: { datacenter, ...subject.Labels } }))
    .filter((subject) => ending.some((each) => covers(each, subject)));
  if (subjects.length === 0) return null;

  const modeOf = ({ Node = '', site = '', Maintenance = null }: Silenceable) => {
    if (Maintenance !== null && Node !== site) return [byName.get(Node)?.Title ?? Node, Maintenance] as const;
    const row = byName.get(site);
    if (row?.Kind !== 'site' || row.Maintenance === null) return null;
    // The plan of a site puts it into maintenance mode, which ends with that plan.
    const isOfPlan = active.some((each) => each.Maintenance && covers(each, ofNode(row)));
    return isOfPlan ? null : ([site, row.Maintenance] as const);
  };
  const [silences, modes] = [new Set<ApiSilence>(), new Map<string, string>()];
  let coverAll = true;
  for (const subject of subjects) {
    const [covering, mode] = [others.filter((each) => covers(each, subject)), modeOf(subject)];
    for (const each of covering) silences.add(each);
    if (mode !== null) modes.set(...mode);
    coverAll &&= covering.length > 0 || mode !== null;
  }
  return { silences: [...silences], modes, coverAll };
}
