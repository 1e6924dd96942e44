/**
 * Plans the changes of single receivers, by the web page and by `rollcall remove`. The receivers of the page
 * are stored in the applied `notify` block, together with those of files.
 */
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { destinationRights, findAppliedError } from '../../../proto/schema/notify/applied.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import { findAddressMistake } from '../../../proto/schema/notify/mail-addresses.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { receiversIn } from '../../../proto/schema/notify/routes.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { AppliedChange } from '../../../proto/schema/rpc/applied.ts';
import type { NotifyFindings } from '../../../proto/schema/rpc/notify.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import type { Path } from '../../../proto/wording/key-path.ts';
import { receiverHint } from '../../notify/deliver/sample.ts';
import { conflictWith } from '../../state/fsm/applied/edit-commands.ts';
import { type PrunedName, prunedKey } from '../../state/fsm/applied/pruned-table.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';
import { invalidFields, type Seen } from './edit-plan.ts';
import { entryOf } from './editor-keys.ts';
import { serverWarningsOf, stillNamed } from './notify-effects.ts';
import { changesOf, type NotifyPlan, pageCanEdit, pageKeyOf, requireStorable } from './notify-plan.ts';
import { withStoredSecrets } from './notify-secrets.ts';
import { type Author, commandOf, type Given, storedAuthorOf } from './plan.ts';
import { namesIn, placeOf } from './who-is-told.ts';

/** What each server says about its files and about a receiver; null if the server has not answered. */
export type Answers = ReadonlyArray<readonly [server: string, findings: NotifyFindings | null]>;

export interface ReceiverPlan extends Omit<NotifyPlan, 'unchanged'> {
  /** See `Plan.after`. */
  readonly after: number;
  /** The definitions of the page that no longer name a removed receiver. */
  readonly given?: readonly Given[];
  /** See `Plan.erased`. */
  readonly erased?: readonly PrunedName[];
}

export const invalidAt = (path: Path, message: string) => invalidFields([{ path: [...path], message }]);

export function appliedBlock({ appliedNotify }: Readonly<State>): NotifySettings {
  return JSON.parse(appliedNotify || '{}');
}

export function appliedReceiver(state: Readonly<State>, name: unknown): ReceiverConfig | undefined {
  return appliedBlock(state).receivers?.find((each) => each.name === name);
}

/** Validates a receiver of the page, and puts its hidden secrets back. Throws as `invalidFields`. */
export function parseReceiver(state: Readonly<State>, given: unknown): ReceiverConfig {
  if (!isRecord(given)) throw invalidAt([], 'must be a map');
  if (!pageCanEdit(given.type)) throw invalidAt(['type'], 'a receiver that runs a program must be in a file');
  const receiver = withStoredSecrets(given, appliedReceiver(state, given.name), (path, text, kept) => {
    if (kept === undefined) return invalidAt(path, text);
    const message = `needs its secret again, because your change of "${path[0]}" could send the secret to somebody else`;
    return invalidFields(kept.map((each) => ({ path: [...each], message })));
  });
  const error = findAppliedError({ receivers: [receiver] });
  if (error !== null) throw invalidAt(error.path.slice(2), error.message);
  const mistake = findAddressMistake(receiver);
  if (mistake !== null) throw invalidAt(mistake.path, mistake.message);
  return receiver as ReceiverConfig;
}

/** Returns the error for a receiver that a server refuses. It is at the key that needs a right, if that is clear. */
export function unusable(receiver: ReceiverConfig, server: string, reason: string): ExpectedError {
  const keys = Object.entries(receiver).flatMap(([key, value]) =>
    key !== 'type' && destinationRights({ [key]: value } as ReceiverConfig).length > 0 ? [key] : [],
  );
  // Without such a key, only the address can need a right.
  const [key = 'urls' in receiver ? 'urls' : 'url', ...others] = keys;
  return invalidAt(
    others.length === 0 ? [key] : [],
    `the server ${server} cannot use this receiver, because ${reason}`,
  );
}

/** Throws INDEX_CHANGED if the page may not change the receiver that it has read. */
export function requireSameReceiver(state: Readonly<State>, { name, revision }: Seen): void {
  const ofPage = state.pageReceivers.get(name);
  const row = appliedReceiver(state, name) && {
    revision: 0,
    ...(ofPage && { ...ofPage, isFromPage: true as const }),
  };
  const conflict = conflictWith(row, name, revision);
  if (conflict !== null) throw new ExpectedError('INDEX_CHANGED', conflict);
}

/** Returns why the page may not add a receiver now, or null. */
export function whyPageCannotAdd(
  { appliedNotify }: Readonly<State>,
  answers: Answers,
  what = 'a receiver',
): string | null {
  const found = appliedNotify === '' && serverWithRules(answers);
  if (!found) return null;
  const [server, findings] = found;
  return `the notification rules are in ${joinNames(findings!.files) || 'the files'} on ${server}, and ${what} of the web page would switch them off. To move the rules, copy the block \`notify\` into a file outside of that folder, and run \`rollcall apply FILE\`. Then remove the block from the files of each server, and run \`rollcall reload\` there`;
}

function serverWithRules(answers: Answers) {
  return answers.find(([, findings]) => findings?.hasOwnReceivers || findings?.files.length);
}

/**
 * Plans to store a result of `parseReceiver` for the page. `seen` is null for a new receiver. `answers` are
 * about this receiver alone. Throws INDEX_CHANGED, or as `invalidFields`.
 */
export function planReceiver(
  state: Readonly<State>,
  receiver: ReceiverConfig,
  seen: Seen | null,
  answers: Answers,
): ReceiverPlan {
  const { name } = receiver;
  const refusal = whyPageCannotAdd(state, answers);
  if (refusal !== null) throw invalidAt([], refusal);
  if (seen !== null) requireSameReceiver(state, seen);
  if (seen !== null && name !== seen.name)
    throw invalidAt(['name'], 'cannot be changed, because routes refer to the name');
  if (seen === null && appliedReceiver(state, name))
    throw invalidAt(['name'], 'is already in use: choose another name');
  const [server, findings] = answers[0]!;
  if (findings !== null && answers.every(([, each]) => each?.refused.length !== 0))
    throw unusable(receiver, server, findings.refused[0]![1]);
  const stored = appliedBlock(state);
  const others = (stored.receivers ?? []).map((each) => (each.name === name ? receiver : each));
  const block = { ...stored, receivers: seen === null ? [...others, receiver] : others };
  requireStorable(block, state.level);
  const warnings = serverWarningsOf({ receivers: [receiver] }, null, answers);
  return { after: state.appliedRevision, block, changes: receiverChanges(state, block, [name]), warnings };
}

/**
 * Plans the removal of receivers. Each name that is neither stored nor pruned gets a warning. Throws
 * BAD_REQUEST if a route, `on_quorum_loss` or the definition of a file names one of the receivers.
 */
export function planReceiverRemoval(
  state: Readonly<State>,
  names: readonly string[],
  answers: Answers,
): ReceiverPlan {
  const stored = appliedBlock(state);
  const { receivers = [], ...others } = stored;
  const { routes, onQuorumLoss } = notifyConfigOf(others);
  for (const name of names) {
    const places = routes.flatMap((each, at) =>
      receiversIn([each]).includes(name) ? `notify.routes[${at}]` : [],
    );
    if (onQuorumLoss.includes(name)) places.push('notify.on_quorum_loss');
    if (places.length > 0)
      throw stillNamed(`${places.length > 1 ? 'each of ' : ''}${joinNames(places)}`, name);
  }
  const hasFileRules = serverWithRules(answers) !== undefined;
  const advice = (name: string) =>
    hasFileRules && state.appliedNotify === ''
      ? 'the rules are in the files of the servers, so change them on each server, and run `rollcall reload` there'
      : receiverHint(name, receivers);
  const isPruned = (name: string) => state.pruned.has(prunedKey({ kind: 'receivers', name }));
  const warnings = names
    .filter((name) => !receivers.some((each) => each.name === name) && !isPruned(name))
    .map((name) => `there is no applied receiver "${name}": ${advice(name)}`);
  const block = { ...stored, receivers: receivers.filter(({ name }) => !names.includes(name)) };
  const changes = receiverChanges(state, block, names);
  const wasLast = changes.length > 0 && block.receivers.length === 0;
  if (wasLast) warnings.push('nobody is notified without this receiver, because it is the last one');
  const gone = changes.map(({ name }) => name);
  const rows = definitionKinds.flatMap((kind) => [...state.applied[kind].values()]);
  return {
    after: state.appliedRevision,
    block: wasLast ? unlessEmpty(block, answers) : block,
    changes,
    warnings,
    given: rows.flatMap((row) => without(gone, row)),
    erased: names.filter(isPruned).map((name) => ({ kind: 'receivers', name })),
  };
}

/**
 * An empty block would make the servers ignore rules that are put into their files later. But rules that are
 * already there, and are ignored, must not come back to life.
 */
export function unlessEmpty(block: NotifySettings, answers: Answers): NotifySettings | null {
  const { receivers = [], ...others } = block;
  return receivers.length + Object.keys(others).length === 0 && !serverWithRules(answers) ? null : block;
}

/** Returns the definition without these receivers, or nothing if it names none of them. */
function without(names: readonly string[], before: AppliedRow): Given[] {
  const { kind, isRestricted, creator } = before;
  const old = parsedOrNull(kind, before);
  const name = old && namesIn(old).find((each) => names.includes(each));
  if (!name) return [];
  if (!before.isFromPage) throw stillNamed(placeOf(before), name);
  const left = old.receivers!.filter((_, at) => !names.includes(namesIn(old)[at]!));
  const value = JSON.parse(before.source);
  const source = JSON.stringify({
    ...value,
    [entryOf(value, 'receivers')[0]]: left.length > 0 ? left : undefined,
  });
  // The requests of its checks stay the same, and so do the limits of the editor who has written them.
  const marks = { ...(isRestricted && { isRestricted }), ...(creator && { creator }) };
  const definition = { ...old, receivers: left };
  return [{ kind, definition, source, before, isUnchanged: false, isForPage: true, marks } as Given];
}

function receiverChanges(state: Readonly<State>, block: NotifySettings, names: readonly string[]) {
  const ofPage = names.filter((name) => state.pageReceivers.has(name));
  return changesOf(appliedBlock(state), block, ofPage).filter(({ kind }) => kind === 'receivers');
}

/** Returns the fields of `definitions.store` that say what moves between the files and the page. */
export function ownerChanges(changes: readonly AppliedChange[], hasPageDefinitions = false) {
  const ofNotify = changes.filter(({ kind }) => kind === 'receivers' || kind === 'notify');
  const fromPage = ofNotify.filter((each) => each.wasFromPage).map(pageKeyOf);
  const toPage = ofNotify.filter((each) => each.isForPage).map(pageKeyOf);
  const isForPage = hasPageDefinitions || changes.some((each) => each.isForPage);
  return { fromPage, toPage, isForPage };
}

/** Returns the Raft command for a plan. */
export function receiverCommand(
  plan: ReceiverPlan,
  author: Author,
  { datacenter, isOnPage }: { datacenter: string; isOnPage: boolean },
) {
  const { after, given = [], erased } = plan;
  const ofDefinitions = { after, given, changed: given, removed: [], erased };
  const { event, ...command } = commandOf(ofDefinitions, author, datacenter, plan);
  const changes = plan.changes.map((each) => ({ ...each, isForPage: each.after !== null }));
  return {
    kind: 'definitions.store',
    ...ownerChanges(changes, given.length > 0),
    ...command,
    event: isOnPage ? { ...event, Output: `${event.Output} on the web page` } : event,
    author: storedAuthorOf(ofDefinitions, author),
  } as const;
}
