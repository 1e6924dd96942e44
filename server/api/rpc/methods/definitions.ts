/** RPC methods with which the web page reads and changes one target or cron job. */

import { isOnlyEditor, mayEdit } from '../../../../proto/acl/editor.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { tryParseJson } from '../../../../proto/parse/try-parse-json.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import type { ApiDefinitionSummary, EditableKind } from '../../../../proto/schema/api/definitions.ts';
import { withAllowSilence } from '../../../../proto/schema/definitions/allow-silence.ts';
import { definitionsRpc, type ShownDefinition } from '../../../../proto/schema/rpc/definitions.ts';
import { entriesOfNode } from '../../../../proto/status-page/published-nodes.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { editCommand, invalidFields, planEdit, requireUnchanged } from '../../../leader/applied/edit-plan.ts';
import { whyProtected } from '../../../leader/applied/editor-rules.ts';
import { effectsOf } from '../../../leader/applied/effects.ts';
import type { Author, Plan } from '../../../leader/applied/plan.ts';
import { returnWarnings } from '../../../leader/applied/pruned.ts';
import { findExposure } from '../../../leader/applied/status-page-edit.ts';
import { findLosses, lossTexts, noRules, unknownReceiverText } from '../../../leader/applied/who-is-told.ts';
import { userNameOf } from '../../../state/fsm/acl/user-name.ts';
import { parsed } from '../../../state/fsm/applied/definitions.ts';
import { editableRow, isPaused } from '../../../state/fsm/applied/edit-commands.ts';
import { type AppliedRow, storedPage } from '../../../state/fsm/applied/state.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import { parsedOrNull } from '../../../state/fsm/parsed-rows.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, leaderRead, type MethodRequest } from '../method.ts';
import { findQuestions } from './edit-questions.ts';
import {
  editorOf,
  editors,
  maySeeJobSecret,
  requireRemovable,
  requireUnexposed,
  sourceFor,
} from './editor-access.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';
import { findNameMistakes, requireNoNewAddress } from './public-names.ts';

// A second attempt would report a conflict with the first one.
const write = { access: editors, ...leaderRead, idempotency: 'notIdempotent' } as const;

export const definitionMethods = defineMethods(definitionsRpc, {
  'definition.list': {
    access: 'filtered',
    ...leaderRead,
    handle: ({ name }, { context, consensus, caller }) => {
      const { state } = consensus.fsm;
      const access = caller.access();
      const names = name
        ? [name]
        : [...state.applied.targets.keys(), ...state.applied.cron_jobs.keys()].sort();
      const readable = mayEdit(access) ? names : names.filter((each) => access.allows('node:read', each));
      const rows = readable.flatMap((each) => editableRow(state, each) ?? []);
      const summaries = mapSliced(rows, (row) => summaryOf(state, row));
      return runSliced(context.clock, summaries, 'reads');
    },
  },
  'definition.read': {
    access: editors,
    ...leaderRead,
    handle: ({ name }, request) => shown(storedRow(name, request), request),
  },
  'definition.put': {
    ...write,
    handle: async ({ kind, source, seen, dryRun, by, through }, request) => {
      const { context, consensus } = request;
      const { state } = consensus.fsm;
      if (seen !== null) requireUnchanged(state, seen);
      const author = authorOf(request, by);
      const edit = await runSliced(
        context.clock,
        planEdit(
          state,
          kind,
          tryParseJson(source) ?? null,
          seen,
          editorOf(request),
          through,
          context.notify.timezone(),
        ),
      );
      const { plan, name } = edit;
      const message = unknownReceiverText(plan.given[0]!.definition, context.notify.config() ?? noRules);
      if (message !== null) throw invalidFields([{ path: ['receivers'], message }]);
      const exposure = findExposure(state, plan);
      if (exposure !== null && (author.isEditor || exposure.key === 'title'))
        throw invalidFields([{ path: [exposure.key], message: exposure.message }]);
      const { address, twin } = findNameMistakes(state, plan);
      const ofTitle = address ?? twin;
      if (ofTitle !== undefined) throw invalidFields([{ path: ['title'], message: ofTitle }]);
      const questions = await runSliced(context.clock, findQuestions(state, plan.given[0]!));
      const losses = [...questions, ...(await lossesOf(plan, request))];
      const effects = await runSliced(context.clock, effectsOf(state, plan));
      const ofPruned = returnWarnings(state, plan.changed, context.clock.wallMs());
      const warnings = [...edit.warnings, ...ofPruned, ...effects.warnings];
      const revision = seen?.revision ?? 0;
      if (dryRun)
        return {
          summary: summaryOf(state, { kind, name, source, revision, isFromPage: true }),
          source,
          warnings,
          losses,
        };
      request.authorize();
      await consensus.raftNode.propose(editCommand(plan, { name, revision }, author, context.datacenter));
      return { ...shown(storedRow(name, request), request), warnings, losses };
    },
  },
  'definition.remove': {
    ...write,
    handle: async ({ seen, by }, request) => {
      const { fsm, raftNode } = request.consensus;
      const row = storedRow(seen.name, request);
      requireUnchanged(fsm.state, seen);
      requireRemovable([row], editorOf(request));
      const plan = { after: fsm.state.appliedRevision, given: [], changed: [], removed: [row] };
      requireUnexposed(fsm.state, plan, editorOf(request));
      requireNoNewAddress(fsm.state, plan);
      await raftNode.propose(editCommand(plan, seen, authorOf(request, by), request.context.datacenter));
      return {};
    },
  },
  'definition.pause': {
    ...write,
    idempotency: 'idempotent',
    handle: async ({ name, enable, by, reason: given }, request) => {
      const { fsm } = request.consensus;
      requireUnchanged(fsm.state, storedRow(name, request));
      const author = authorOf(request, by).by;
      const action = `${enable ? 'Paused' : 'Resumed'} ${author === '' ? 'on the web page' : `by ${author}`}`;
      const reason = given ? `${action}: ${given}` : action;
      await proposeAs(request, by, { kind: 'fleet.pause', node: name, enable, reason });
      return {};
    },
  },
});

/** Says what a change of definitions leaves without notifications. */
export async function lossesOf(plan: Plan, { context, consensus }: MethodRequest): Promise<string[]> {
  const rules = context.notify.config() ?? noRules;
  return lossTexts(
    await runSliced(context.clock, findLosses(consensus.fsm.state, plan, context.datacenter, rules)),
  );
}

/**
 * Returns who makes a change. `by` is the name that the client has sent. Only an operator can put that name
 * in place of the one that belongs to the token.
 */
export function authorOf({ caller, consensus }: MethodRequest, by: string): Required<Author> {
  const access = caller.access();
  const { acl } = consensus.fsm.state;
  const token = access.accessorId;
  const own = userNameOf(acl, token);
  const isEditor = isOnlyEditor(access);
  return { by: isEditor ? own || by : by || own, token, isEditor };
}

/** Proposes a command whose events name the person and the token of the request. `given` is as for `authorOf`. */
export function proposeAs<Body extends CommandBody>(request: MethodRequest, given: string, body: Body) {
  const { by: By, token: AccessorID } = authorOf(request, given);
  return proposeUnlessRefused(request.consensus, body, null, undefined, { By, AccessorID });
}

/** Names the person and the token of a request for the log. `given` is the unverified name that the client has sent. */
export function callerText(request: MethodRequest, given: string): string {
  const { by, token } = authorOf(request, given);
  return `${by === '' ? 'a caller' : JSON.stringify(by)} with ${token === '' ? 'no token' : `the token ${token}`}`;
}

function storedRow(name: string, { consensus }: MethodRequest): AppliedRow {
  const row = editableRow(consensus.fsm.state, name);
  if (row !== undefined) return row;
  throw new ExpectedError('NOT_FOUND', `there is no website, device or cron job ${JSON.stringify(name)}`);
}

function summaryOf(state: Readonly<State>, row: AppliedRow): ApiDefinitionSummary {
  return {
    Kind: row.kind as EditableKind,
    Name: row.name,
    Owner: row.isFromPage ? 'page' : 'file',
    Revision: row.revision,
    Paused: isPaused(state, row.name),
    Restricted: row.isRestricted === true,
    ChangedBy: row.changed?.by ?? '',
    ChangedAt: isoTime(row.changed?.atWallMs ?? null),
  };
}

function shown(row: AppliedRow, request: MethodRequest): ShownDefinition {
  const { state } = request.consensus.fsm;
  const editor = editorOf(request);
  const run = maySeeJobSecret(row, editor) ? state.cronRuns.get(row.name) : undefined;
  const address = row.kind === 'targets' ? parsedOrNull('targets', row)?.address : undefined;
  const protection = editor !== null && whyProtected(row, address);
  return {
    ...(protection && { protection }),
    summary: summaryOf(state, row),
    source: sourceFor(editor, JSON.stringify(withAllowSilence(JSON.parse(row.source)))),
    ...(entriesOfNode(storedPage(state), row.name).length > 0 && { isPublished: true }),
    ...(run && { job: { secret: run.secret, schedule: parsed('cron_jobs', row).schedule } }),
  };
}
