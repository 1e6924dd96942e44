/** RPC methods with which the web page edits the status page. */
import { createHash } from 'node:crypto';
import { statusSettingsRpc } from '../../../../proto/schema/rpc/status-settings.ts';
import type { AppliedPage } from '../../../../proto/schema/status-page-settings.ts';
import { invalidFields } from '../../../leader/applied/edit-plan.ts';
import { commandOf } from '../../../leader/applied/plan.ts';
import { planPageEdit } from '../../../leader/applied/status-page-edit.ts';
import { storedPage } from '../../../state/fsm/applied/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import { defineMethods, leaderRead } from '../method.ts';
import { authorOf } from './definitions.ts';
import { readers } from './editor-access.ts';
import { findNameMistakes } from './public-names.ts';

export const statusSettingsMethods = defineMethods(statusSettingsRpc, {
  'statusPage.read': {
    access: readers,
    ...leaderRead,
    handle: (_, { consensus: { fsm } }) => ({
      source: fsm.state.appliedStatusPage,
      pageKeys: fsm.state.statusKeysOfPage,
    }),
  },
  'statusPage.edit': {
    access: (_, { caller }) => caller.access().require('operator:write'),
    ...leaderRead,
    // A second attempt would report a conflict with the first one.
    idempotency: 'notIdempotent',
    handle: async ({ edit, by }, request) => {
      const { fsm, raftNode } = request.consensus;
      const { changes, ...page } = planPageEdit(fsm.state, edit);
      if (changes.length === 0) return {};
      const author = authorOf(request, by);
      const plan = { after: fsm.state.appliedRevision, given: [], changed: [], removed: [] };
      const block = { source: page.statusPage, statusKeys: page.statusKeys };
      const { address, twin } = findNameMistakes(fsm.state, plan, block);
      const message = address ?? twin;
      if (message !== undefined) throw invalidFields([{ path: ['groups'], message }]);
      const command = commandOf(plan, author, request.context.datacenter, undefined, changes);
      const owners = { author: { by: author.by, marks: [] }, fromPage: [], toPage: [] };
      await raftNode.propose({ kind: 'definitions.store', ...command, ...owners, ...page });
      return {};
    },
  },
});

/**
 * Returns the applied block for an agent that serves it. The logo is left out if the agent has it, or cannot
 * show it. The titles are filled in, so that the agent shows no internal name while there is no leader.
 */
export function servedPage(state: Readonly<State>, knownLogoId: string | undefined) {
  const { logo, ...page }: AppliedPage = storedPage(state);
  for (const entry of page.groups?.flatMap(({ services }) => services) ?? [])
    entry.name ??= state.catalog.node(entry.node ?? '')?.title;
  const source = state.appliedStatusPage && JSON.stringify(page);
  if (logo === undefined || knownLogoId === undefined) return { source };
  const logoId = createHash('sha256').update(logo).digest('hex');
  return { source, logoId, ...(logoId !== knownLogoId && { logo }) };
}
