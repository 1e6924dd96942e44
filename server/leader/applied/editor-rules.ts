/**
 * Decides what an editor may store and remove. The agents enforce the rules for addresses again with every
 * connection, because only they know where a name or a redirect leads.
 */

import { isDeepStrictEqual } from 'node:util';
import { editorAddressText, referencesIn } from '../../../proto/schema/applied-rights.ts';
import { needsAllowSilence, withoutAllowSilence } from '../../../proto/schema/definitions/allow-silence.ts';
import type {
  AppliedDefinitions,
  DefinitionKind,
  Target,
} from '../../../proto/schema/definitions/applied.ts';
import { ownAddressIn } from '../../../proto/schema/definitions/own-address.ts';
import {
  type DefinitionProblem,
  type ParsedDefinition,
  problem,
} from '../../../proto/schema/definitions/problem.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import type { AppliedRow, EditorMarks } from '../../state/fsm/applied/state.ts';
import { parsedOrNull, parseUnlessStored, restricted, withExemptionOf } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';
import { checksOf, classOf, entriesOf, entryOf } from './editor-keys.ts';
import { hostAddedBefore, hostToAdd, withHost } from './local-targets.ts';
import { needsOf } from './obstacles.ts';
import {
  hasSameRequests,
  hasVisibleSecret,
  hideSecrets,
  keepSecrets,
  writtenSecrets,
} from './target-secrets.ts';
import { definitionWithZones, type Zoned } from './timezones.ts';

/** The id of the author's token or login if the author is only an editor, and null for an operator. */
export type Editor = string | null;

export interface Submitted<Kind extends DefinitionKind> {
  readonly definition: AppliedDefinitions[Kind];
  /** The JSON to store. It has the kept secrets, and must not be shown to an editor. */
  readonly source: string;
  readonly before: AppliedRow | undefined;
  /** Whether the intended owner already has this definition, so that nothing needs to be stored. */
  readonly isUnchanged: boolean;
  readonly isForPage: boolean;
  readonly marks: EditorMarks;
  /** The host that was added as `from`, because the target has a loopback address. */
  readonly addedHost?: string;
  readonly keptZone?: string | undefined;
  /** See `AppliedRow.clusterZone`. */
  readonly clusterZone?: string;
  /** Set in a review: the keys whose values may differ from the stored ones unnoticed. */
  readonly uncomparedKeys?: readonly string[];
}

/**
 * Parses a definition, puts its hidden secrets back, and applies the limits of an editor. `through` is the host
 * whose agent has submitted the definition, and `timezone` that of the cluster. A review compares only what
 * is not hidden, so that its answer confirms no guess.
 */
export function parseSubmitted<Kind extends DefinitionKind>(
  state: Readonly<State>,
  kind: Kind,
  given: unknown,
  editor: Editor,
  isForPage = false,
  through?: string,
  timezone?: string,
  isReview = false,
): ParsedDefinition<Submitted<Kind>> {
  const isFleetCheck = kind === 'fleet_checks';
  const name = (isFleetCheck ? entryOf(given, 'id')[1] : undefined) ?? entryOf(given, 'name')[1];
  const row = typeof name === 'string' ? state.applied[kind].get(name) : undefined;
  const parseWithHost = (addedHost: string): ParsedDefinition<Submitted<Kind>> => {
    const local = withHost(given, addedHost);
    const result = parseSubmitted(state, kind, local, editor, isForPage, undefined, timezone, isReview);
    // The warning about that host would fail each review of an unchanged file.
    if (!result.ok || (isReview && result.definition.isUnchanged)) return result;
    return { ...result, definition: { ...result.definition, addedHost } };
  };
  const formerHost = kind === 'targets' && hostAddedBefore(row, given);
  if (formerHost) return parseWithHost(formerHost);
  const stored = valueIn(row);
  const { value: written, errors } = keepSecrets(given, stored, editor !== null, isFleetCheck, isReview);
  if (errors.length > 0) return { ok: false, errors };
  const parsed = parseUnlessStored(kind, written, row);
  if (!parsed.ok) return parsed;
  const zoning = timezone === undefined ? null : { state, owner: `${kind} ${name}`, clusterZone: timezone };
  const zoned: Zoned<unknown> = zoning ? definitionWithZones(written, stored, zoning) : { value: written };
  const { keptZone } = zoned;
  const value = withoutAllowSilence(zoned.value);
  const clusterZone = zoned.follows ? timezone : undefined;
  // Only what is written can be refused, so the warnings are those of `parsed`.
  const isSame = !zoned.follows && isDeepStrictEqual(value, written);
  const toStore = isSame ? parsed : parseUnlessStored(kind, value, row, clusterZone);
  if (!toStore.ok) return toStore;
  const { definition } = toStore;
  const addedHost = kind === 'targets' && hostToAdd(state, definition as Target, value, through);
  if (addedHost) return parseWithHost(addedHost);
  const before = state.applied[kind].get(definition.name);
  // A secret that an editor writes out always counts as new. Otherwise the answer would confirm a guess.
  const isComparable = before !== undefined && (editor === null || !hasVisibleSecret(given));
  const compared = (each: unknown) => (isReview && each ? hideSecrets(each, false) : each);
  const source = JSON.stringify(value);
  const isAsStored = before === row && source === row?.source;
  const isUnchanged =
    isComparable &&
    (before.isFromPage === true) === isForPage &&
    (isAsStored || isDeepStrictEqual(compared(before === row ? stored : valueIn(before)), compared(value)));
  if (editor !== null && !isUnchanged) {
    const refused = findForbidden(value, definition);
    const reason = before && whyProtected(before, 'address' in definition ? definition.address : '');
    if (reason) refused.push(problem([], reason));
    if (refused.length > 0) return { ok: false, errors: refused };
  }
  const warnings = parsed.warnings.filter(
    ({ isAboutSilence }) => !isAboutSilence || needsAllowSilence(state.level),
  );
  const refusals = warnings.filter(({ isRefused }) => isRefused);
  if (refusals.length > 0) return { ok: false, errors: refusals };
  // The restriction follows whoever chose the requests, so it stays when an operator applies an export.
  const isRestricted =
    isComparable && (isAsStored || hasSameRequests(compared(stored), compared(value)))
      ? before.isRestricted
      : editor !== null;
  const creator = editor && (before === undefined ? editor : before.creator);
  const marks = { ...(isRestricted && { isRestricted }), ...(creator ? { creator } : {}) };
  const marked =
    kind === 'targets' && isRestricted ? (restricted(definition as Target) as typeof definition) : definition;
  return {
    ok: true,
    warnings,
    definition: {
      definition: before && isUnchanged ? withExemptionOf(before, marked) : marked,
      source,
      before,
      isUnchanged,
      isForPage,
      marks,
      keptZone,
      ...(clusterZone && { clusterZone }),
      ...(before && isReview && { uncomparedKeys: writtenSecrets(given as object) }),
    },
  };
}

function valueIn(row: AppliedRow | undefined): unknown {
  return row && JSON.parse(row.source);
}

/** Returns what only an operator may use in a valid target or cron job. `definition` is the parsed `value`. */
export function findForbidden(
  value: unknown,
  definition: AppliedDefinitions[DefinitionKind],
): DefinitionProblem[] {
  if (!('checks' in definition)) return [];
  const [checksKey, written] = checksOf(value);
  return definition.checks.flatMap((check, at) => {
    const refuse = (key: string, message: string) => [problem([checksKey, at, key], message)];
    const ofKeys = entriesOf(written[at]).flatMap(([key, item]) => {
      if (classOf(key, item) === undefined)
        return refuse(key, 'can be used by an operator, but not by an editor');
      const hasReference = referencesIn(JSON.stringify(item)).length > 0;
      return hasReference
        ? refuse(key, 'refers to a file or variable of a host, which an editor may not do')
        : [];
    });
    if (ofKeys.length > 0) return ofKeys;
    const { spec } = check.definition;
    const writing = spec.type === 'http' ? writingKeyOf(spec) : undefined;
    if (writing !== undefined) return refuse(entryOf(written[at], writing)[0], onlyReadingText);
    if (ownAddressIn(spec) === undefined && needsOf([check]).addressRights.length === 0) return [];
    const [key] = entryOf(written[at], spec.type === 'dns' ? 'dns_server' : spec.type);
    return refuse(key, `is not allowed: ${editorAddressText}`);
  });
}

const onlyReadingText = 'needs an operator: an editor may send only GET and HEAD requests, without a body';

/**
 * Returns the key that makes a request more than a plain GET or HEAD. Some web frameworks take the method from
 * a header such as `X-HTTP-Method-Override`, or from the parameter `_method`.
 */
function writingKeyOf({
  method,
  body,
  headers,
  url,
}: Extract<CheckSpec, { type: 'http' }>): string | undefined {
  if (!/^(?:GET|HEAD)$/i.test(method)) return 'method';
  if (body !== '') return 'body';
  if (headers.some(([name]) => /^x[-_](?:http[-_])?method(?:[-_]override)?$/i.test(name))) return 'header';
  return URL.parse(url)?.searchParams.has('_method') ? 'http' : undefined;
}

/**
 * Returns why an editor may not remove a stored definition, or replace it with one that has `address`. Returns
 * null if the editor may do so.
 */
export function whyProtected(row: AppliedRow, address = ''): string | null {
  const definition = parsedOrNull(row.kind, row);
  if (definition === null || findForbidden(valueIn(row), definition).length > 0)
    return `"${row.name}" has checks that an editor may not write, so only an operator can change or remove it`;
  // Other checks and programs may send their secrets to NAME.node.consul.
  if (row.creator === undefined && 'address' in definition && ![address, ''].includes(definition.address))
    return `an operator has published the address of "${row.name}" in DNS, so an editor cannot change or remove that address`;
  return null;
}
