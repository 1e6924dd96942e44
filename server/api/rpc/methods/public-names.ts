/** Compares the names that customers read on the status page before and after a change. */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { AppliedPage } from '../../../../proto/schema/status-page-settings.ts';
import {
  entriesOfNode,
  isSameName,
  looksLikeAddress,
  withoutEntries,
} from '../../../../proto/status-page/published-nodes.ts';
import type { Plan } from '../../../leader/applied/plan.ts';
import { storedPage } from '../../../state/fsm/applied/state.ts';
import type { SourceRow } from '../../../state/fsm/parsed-rows.ts';
import type { State } from '../../../state/fsm/state.ts';
import { addressesOf } from '../../lists/target-addresses.ts';

type Definitions = Pick<Plan, 'changed' | 'removed'>;
type TitleOf = (node: string) => string | undefined;

/** The block `status_page` as JSON, and its keys that belong to the web page. */
interface Block {
  readonly source: string;
  readonly statusKeys: readonly string[];
}

/** Each is a sentence without a full stop, or undefined if the change has no such mistake. */
export interface NameMistakes {
  /** Customers would read an address in place of a title. */
  readonly address: string | undefined;
  /** Two groups, or two entries of one group, would look the same. */
  readonly twin: string | undefined;
}

/** `block` is the status page after the change. What the stored page already shows is no mistake. */
export function findNameMistakes(
  state: Readonly<State>,
  { changed, removed }: Definitions,
  block: Block = { source: state.appliedStatusPage, statusKeys: state.statusKeysOfPage },
): NameMistakes {
  const gone = new Set(removed.flatMap(({ kind, name }) => (kind === 'fleet_checks' ? [] : name)));
  const given = new Map(
    changed.flatMap((each) => (each.kind === 'fleet_checks' ? [] : [[each.definition.name, each] as const])),
  );
  const isGone = (node: string) => gone.has(node) && !given.has(node);
  const titleBefore: TitleOf = (node) => state.catalog.node(node)?.title;
  const titleAfter: TitleOf = (node) =>
    given.has(node) || gone.has(node) ? given.get(node)?.definition.title : titleBefore(node);
  const before = storedPage(state);
  const { groups: written = [] }: AppliedPage = JSON.parse(block.source || '{}');
  // The entries of the web page are removed together with their nodes.
  const groups = withoutEntries(
    written,
    ({ node = '' }) => block.statusKeys.includes('groups') && isGone(node),
  );

  const showsNewAddress = (node: string) => {
    const seen = entriesOfNode(before, node).map(({ name }) => name ?? titleBefore(node) ?? node);
    const row = state.applied.targets.get(node);
    // A name that a person has chosen, and now publishes, is meant. The web page makes names from addresses.
    if (seen.length === 0 ? !row?.isFromPage : seen.includes(node)) return false;
    return looksLikeAddress(node) || [row, given.get(node)].some((each) => hasHostOf(node, each));
  };
  const exposed = groups
    .flatMap(({ services }) => services)
    .find(({ node, name }) => node && !name && !titleAfter(node) && showsNewAddress(node))?.node;
  const advice = (node: string) =>
    isGone(node)
      ? 'first take its entry off, or give that entry a name'
      : 'give it a title, or its entry a name';
  const known = twinsIn(before, titleBefore);
  return {
    address: exposed && `customers would see the address "${exposed}" on the status page: ${advice(exposed)}`,
    twin: twinsIn({ groups }, titleAfter).find((text) => !known.includes(text)),
  };
}

/** Throws BAD_REQUEST if customers would read a new address. Returns the warnings about equal names. */
export function requireNoNewAddress(state: Readonly<State>, plan: Definitions, block?: Block): string[] {
  const { address, twin } = findNameMistakes(state, plan, block);
  if (address !== undefined) throw new ExpectedError('BAD_REQUEST', address);
  // Files may have equal names, such as those that a conversion from another program has written.
  return twin === undefined ? [] : [twin];
}

/** Whether a name such as `intranet-8080` or `db-example-com` has the host that a check of this target asks. */
function hasHostOf(name: string, target: SourceRow | undefined): boolean {
  const wordsOf = (text: string) =>
    `-${text
      .toLowerCase()
      .match(/[a-z\d]+/g)
      ?.join('-')}-`;
  return addressesOf(target)
    .values()
    .map((address) => URL.parse(address.includes('://') ? address : `tcp://${address}`)?.hostname || address)
    .some((host) => wordsOf(name).includes(wordsOf(host)));
}

function twinsIn({ groups = [] }: AppliedPage, titleOf: TitleOf): string[] {
  const repeated = (names: readonly string[]) =>
    names.filter((name, at) => names.findIndex((other) => isSameName(name, other)) < at);
  const ofEntries = groups.flatMap(({ services }) =>
    repeated(services.map(({ name, node, service }) => name ?? service ?? titleOf(node!) ?? node!)),
  );
  return [
    ...repeated(groups.map(({ name }) => name)).map((name) => `two groups named "${name}"`),
    ...ofEntries.map((name) => `two entries named "${name}" in one group`),
  ].map((text) => `the status page would have ${text}`);
}
