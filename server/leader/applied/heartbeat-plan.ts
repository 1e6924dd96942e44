/** Plans the web page's change of the heartbeat, by the rules for its receivers. */
import { findAppliedError } from '../../../proto/schema/notify/applied.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import type { State } from '../../state/fsm/state.ts';
import { changesOf, heartbeatKey, requireStorable } from './notify-plan.ts';
import { withStoredSecrets } from './notify-secrets.ts';
import {
  type Answers,
  appliedBlock,
  invalidAt,
  type ReceiverPlan,
  unlessEmpty,
  whyPageCannotAdd,
} from './receiver-plan.ts';

type Heartbeat = NonNullable<NotifySettings['heartbeat']>;

/** Returns the stored heartbeat with this URL, which may be `(hidden)`. Throws as `invalidFields`. */
export function parseHeartbeat(state: Readonly<State>, url: string): Heartbeat {
  const stored = appliedBlock(state).heartbeat;
  const heartbeat = withStoredSecrets({ ...stored, url }, stored, invalidAt);
  const error = findAppliedError({ heartbeat });
  if (error !== null) throw invalidAt(['url'], error.message);
  return heartbeat as Heartbeat;
}

/** Without `heartbeat`, it is removed. `answers` are about it alone. Throws as `invalidFields`. */
export function planHeartbeat(
  state: Readonly<State>,
  heartbeat: Heartbeat | undefined,
  answers: Answers,
): ReceiverPlan {
  const refusal = whyPageCannotAdd(state, answers, 'the heartbeat');
  if (refusal !== null) throw invalidAt([], refusal);
  const stored = appliedBlock(state);
  const { heartbeat: before, ...others } = stored;
  if (before && !state.pageReceivers.has(heartbeatKey))
    throw invalidAt([], 'the heartbeat belongs to a file: change that file, and run `rollcall apply`');
  // Only the leader sends it, and any server can become the leader.
  for (const [server, findings] of answers)
    for (const [, reason] of findings?.refused ?? [])
      throw invalidAt(['url'], `the server ${server} cannot use this heartbeat, because ${reason}`);
  const block = { ...others, ...(heartbeat && { heartbeat }) };
  requireStorable(block, state.level);
  const owned = before ? [heartbeatKey] : [];
  const changes = changesOf(stored, block, owned, heartbeat ? owned : []);
  return { after: state.appliedRevision, block: unlessEmpty(block, answers), changes, warnings: [] };
}
