/** Has the worst status among the checks of another service or node. */
import { messageOf } from '../../proto/errors.ts';
import { discoveryStatus } from '../../proto/schema/consul-status.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { ResultStatus } from '../status-machine.ts';
import { type CheckResult, type CheckType, critical, passing } from './check-type.ts';

/** A check that an alias follows. */
export interface FollowedCheck {
  readonly id: string;
  readonly name: string;
  readonly status: string;
  readonly output: string;
  readonly definition?: Record<string, unknown>;
}

export interface AliasSource {
  /** Checks in the catalog, read with the token of the check `aliasId`. `service` '' means the checks of the node itself. */
  checksOf(node: string, service: string, aliasId: string): Promise<readonly FollowedCheck[]>;
}

/** For aliases of other nodes. The agent updates aliases of its own node itself when a check changes. */
export function aliasCheck(source: AliasSource): CheckType<SpecOf<'alias'>> {
  return {
    async run({ node, service }, { checkId }) {
      try {
        return aliasResult(await source.checksOf(node, service, checkId));
      } catch (error) {
        return critical(`Cannot read the checks of ${node} from the catalog: ${messageOf(error)}`);
      }
    },
  };
}

/** With Consul's texts. No checks means passing, as in Consul. */
export function aliasResult(checks: readonly FollowedCheck[]): CheckResult {
  if (checks.length === 0) return passing('No checks found.');
  const worst =
    checks.find((check) => toResultStatus(discoveryStatus(check, 'critical')) === 'critical') ??
    checks.find((check) => discoveryStatus(check, 'critical') === 'warning');
  if (worst === undefined) return passing('All checks passing.');
  const output = `Aliased check "${worst.name}" failing: ${worst.output}`;
  return { status: toResultStatus(worst.status), output };
}

/** Pending and stale checks count as critical, as they are shown in Consul's API. */
function toResultStatus(status: string): ResultStatus {
  return status === 'passing' || status === 'warning' ? status : 'critical';
}
