/** Reports that another agent uses this node's name, with an event and the check `_agent_name_conflict`. */
import type { Clock } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import type { JournalDraft } from '../../proto/schema/journal.ts';
import type { ConflictingNode } from '../gossip/core/gossip-event.ts';
import type { AgentChecks } from './agent-checks.ts';

export interface NameConflictPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly checks: AgentChecks;
  readonly hasAccessControl: boolean;
  /** Advice for the operator when two agents have this node name. */
  readonly nameAdvice: string;
  record(draft: JournalDraft): void;
}

/** Reports that a second agent runs with this node's name. */
export function reportSecondAgent(ports: NameConflictPorts, other: ConflictingNode): void {
  ports.logger.warn('another agent uses the name of this node', { ...other });
  reportNameConflict(
    ports,
    other,
    `an agent at ${other.address} also uses the node name ${other.name}, so its host is not monitored: ${ports.nameAdvice}`,
  );
}

export function reportNameConflict(
  { checks, clock, hasAccessControl, record }: NameConflictPorts,
  { name, address, id }: ConflictingNode,
  output: string,
  labels?: Record<string, string>,
): void {
  record({
    kind: 'event',
    observedAtWallMs: clock.wallMs(),
    event: 'security.name_conflict',
    output: `${address} uses the name ${name}`,
    evidence: { Address: address, Id: id },
  });
  // The check outlasts the conflict, and restored servers would take the time at which they learn of the
  // check for that of the conflict.
  const dated = `${output}\nSeen at ${new Date(clock.wallMs()).toISOString()}. The check passes 10 minutes after the last attempt.`;
  // With ACLs, the check for the name conflict is only a warning. Any member can claim this node's name
  // without a token, and must not be able to make a healthy node critical.
  checks.report('nameConflict', dated, hasAccessControl ? 'warning' : 'critical', labels);
}
