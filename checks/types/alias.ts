/** The alias check, which takes on the worst status among the checks of another service or node. */
import { messageOf } from '../../proto/errors.ts';
import type { CheckCause } from '../../proto/schema/check-cause.ts';
import { factsOfCause, isCheckCause } from '../../proto/schema/check-cause-kinds.ts';
import { discoveryStatus } from '../../proto/schema/consul-status.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { ResultCause } from '../../proto/schema/result-cause.ts';
import { plainMessage } from '../../proto/wording/plain-words.ts';
import type { ResultStatus } from '../status-machine.ts';
import { type CheckResult, type CheckType, critical, passing } from './check-type.ts';

/** A check that an alias follows. */
export interface FollowedCheck {
  readonly id: string;
  readonly name: string;
  readonly type?: string;
  readonly status: string;
  readonly output: string;
  readonly resultCause?: ResultCause | undefined;
  readonly definition?: Record<string, unknown>;
}

export interface AliasSource {
  /**
   * Reads the checks of a service from the catalog, with the ACL token of the alias check `aliasId`. If
   * `service` is '', it reads the checks of the node itself.
   */
  checksOf(node: string, service: string, aliasId: string): Promise<readonly FollowedCheck[]>;
}

/**
 * Creates the check type for alias checks that follow another node. Alias checks that follow the agent's own
 * node are not run on a schedule: the agent updates them whenever a followed check changes.
 */
export function aliasCheck(source: AliasSource): CheckType<SpecOf<'alias'>> {
  return {
    async run({ node, service }, { checkId }) {
      try {
        return aliasResult(await source.checksOf(node, service, checkId));
      } catch (error) {
        return critical(
          `Cannot read the checks of ${node} from the catalog: ${plainMessage(messageOf(error))}`,
        );
      }
    },
  };
}

/**
 * Computes the result of an alias from the checks that it follows, in Consul's wording. As in Consul, an
 * alias without any checks is passing.
 */
export function aliasResult(checks: readonly FollowedCheck[]): CheckResult {
  if (checks.length === 0) return passing('No checks found.');
  const worst =
    checks.find((check) => toResultStatus(discoveryStatus(check, 'critical')) === 'critical') ??
    checks.find((check) => discoveryStatus(check, 'critical') === 'warning');
  if (worst === undefined) return passing('All checks passing.');
  const output = `Aliased check "${worst.name}" failing: ${worst.output}`;
  const resultCause = causeOfAlias(worst);
  return { status: toResultStatus(worst.status), output, ...(resultCause && { resultCause }) };
}

/** The title of an alias words an HTTP response like its own. Of any other failure, it says only whether it is down. */
function causeOfAlias({ type, resultCause }: FollowedCheck): CheckCause | undefined {
  if (!isCheckCause(resultCause)) return undefined;
  const isAnswer = resultCause.kind === 'wrong-answer' || resultCause.kind === 'poor-answer';
  if (type === 'alias' || (type === 'http' && isAnswer)) return resultCause;
  return { kind: factsOfCause(resultCause).meansDown ? 'aliased-down' : 'other' };
}

/** Maps pending and stale to critical, which is how the Consul API shows them. */
function toResultStatus(status: string): ResultStatus {
  return status === 'passing' || status === 'warning' ? status : 'critical';
}
