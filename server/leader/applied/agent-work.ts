/**
 * Determines the checks that the servers assign to one agent: the fleet checks that select its host, and the
 * checks of the targets (hosts or URLs without an agent) that were assigned to it.
 */

import { createHash } from 'node:crypto';
import { hashText } from '../../../proto/encoding/hash.ts';
import { mapSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import type { FleetCheck, FleetCheckDefinition } from '../../../proto/schema/definitions/applied.ts';
import { refused, withheldLabels } from '../../../proto/schema/refused-check.ts';
import type { AgentWork } from '../../../proto/schema/rpc/applied.ts';
import { hasLiteralSecret } from '../../../proto/secrets/literal-secrets.ts';
import { programVersion } from '../../../proto/version.ts';
import { parsed } from '../../state/fsm/applied/definitions.ts';
import { workTopics } from '../../state/fsm/applied/state.ts';
import { isWithheld, withheldReason } from '../../state/fsm/applied/withheld.ts';
import { isSelected } from '../../state/fsm/applied-selection.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';

/**
 * Returns an index that rises whenever the checks that the servers assign to this agent may have changed. It
 * is at least 1.
 */
export function workIndex({ catalog }: Readonly<State>, node: string): number {
  return Math.max(1, ...workTopics(node).map((topic) => catalog.indexes.of(topic)));
}

/**
 * Returns the checks that the servers assign to this agent (`work`), and their digest. `work` is null if the
 * digest equals `known`, the digest that the agent already has. The digest is '' if there are no checks.
 * A definition that this server cannot parse is left out, and is reported as a problem elsewhere.
 */
export function* workOf(
  state: Readonly<State>,
  host: Pick<NodeRow, 'name' | 'meta'>,
  known: string,
): Work<{ index: number; digest: string; work: AgentWork | null }> {
  // Read all rows before the first `yield`, because the state can change while this generator is paused.
  const index = workIndex(state, host.name);
  const appliedRows = [...state.applied.fleet_checks.values()].filter((row) =>
    parsedOrNull('fleet_checks', row),
  );
  const assignedRows = [...(state.agentTargets.get(host.name) ?? [])]
    .sort()
    .map((name) => state.applied.targets.get(name)!);
  const checkRows = appliedRows.filter((row) => isSelected(parsed('fleet_checks', row).select, host));
  const withheld = new Set(
    checkRows.filter((row) => isWithheld(state, parsed('fleet_checks', row), host.name)),
  );
  // A changed target keeps its former agents until the leader has planned again.
  const mayRead = yield* mapSliced(assignedRows, (row) => {
    const target = parsedOrNull('targets', row);
    if (target === null) return false;
    return !target.hasSecret || (isSelected(target.select, host) && !isWithheld(state, target, host.name));
  });
  const targetRows = assignedRows.filter((_, at) => mayRead[at]);
  // Another version may parse the same source with other defaults, and the agent has saved the parsed checks.
  const hash = createHash('sha256').update(programVersion);
  // With the digest of a withheld source, the host could test guesses of the secret.
  yield* mapSliced([...checkRows, ...targetRows], (row) =>
    hash.update(`${row.revision} ${withheld.has(row) ? row.name : row.source}\n`),
  );
  const digest = checkRows.length + targetRows.length === 0 ? '' : hash.digest('hex');
  if (digest === known) return { index, digest, work: null };
  const checks = checkRows.map((row) => {
    const check = distributedPartOf(parsed('fleet_checks', row));
    return withheld.has(row) ? placeholderOf(check) : check;
  });
  const targets = yield* mapSliced(targetRows, (row) => ({
    name: row.name,
    revision: row.revision,
    checks: parsed('targets', row).checks,
  }));
  return { index, digest, work: { checks, targets } };
}

/** Returns what an agent gets of a fleet check. */
export function distributedPartOf(whole: FleetCheck): FleetCheckDefinition {
  const {
    name: _name,
    select: _select,
    hasSecret: _hasSecret,
    exemption: _exemption,
    receivers: _receivers,
    refusal: _refusal,
    ...check
  } = whole;
  return check;
}

/** The host reports a withheld check as a warning, so that nobody takes the missing check for good health. */
function placeholderOf({ definition }: FleetCheckDefinition): FleetCheckDefinition {
  const { id, name, labels = {} } = definition;
  // Routes and silences select a check by its name and labels.
  const kept = {
    ...definition,
    name: hasLiteralSecret(name) ? id : name,
    notes: '',
    token: '',
    labels: { ...(!hasLiteralSecret(labels) && labels), ...withheldLabels },
  };
  return { definition: refused(kept, withheldReason('select')), rights: [] };
}

/**
 * How many agents are told of a changed fleet check in each second. Each then calls the leader, and soon
 * sends its first result.
 */
const announcedPerSecond = 1_500;

/**
 * Returns how long a server waits before it tells an agent of the change with this index. A change of the
 * fleet checks concerns all agents, whose calls would keep the servers from running Raft if they came at the
 * same moment. A change of a host's targets is delayed only if it comes during that wait.
 */
export function announceDelayMs({ catalog }: Readonly<State>, node: string, index: number): number {
  const [ofAll] = workTopics(node);
  if (index !== catalog.indexes.of(ofAll) || catalog.nodeCount < announcedPerSecond / 10) return 0;
  return Math.floor(((hashText(node) % catalog.nodeCount) * 1_000) / announcedPerSecond);
}
