/**
 * Handles requests that an operator sends to this agent through another agent: run a check, and start or end
 * maintenance.
 */
import { ExpectedError } from '../../proto/errors.ts';
import type { RpcCalls } from '../../proto/rpc/rpc.ts';
import type { LocalServices } from './local-services.ts';

/**
 * Runs a check now. Rejects with NOT_FOUND for an unknown check, and with BAD_REQUEST for a check that cannot
 * be run, such as a TTL check.
 */
export async function runCheck(
  local: Pick<LocalServices, 'running'>,
  id: string,
): Promise<RpcCalls['agent.run']['answer']> {
  const run = await local.running.runCheck(id);
  if (run === 'unknown')
    throw new ExpectedError('NOT_FOUND', `there is no check ${JSON.stringify(id)} on this node`);
  if (run === 'not run') {
    const message = `check ${JSON.stringify(id)} cannot be run: it is a TTL or alias check, or was removed`;
    throw new ExpectedError('BAD_REQUEST', message);
  }
  const { from, to, result, durationMs } = run;
  return { from, to, output: result.output, durationMs };
}

/**
 * Starts or ends maintenance, and resolves when the change is on disk. Rejects with NOT_FOUND for an unknown
 * service.
 */
export async function setMaintenance(
  local: Pick<LocalServices, 'services' | 'setMaintenance' | 'saved'>,
  { service, enable, reason, durationMs, accessorId }: Omit<RpcCalls['agent.maintenance']['params'], 'node'>,
): Promise<void> {
  if (service !== '' && !local.services().some(({ id }) => id === service)) {
    throw new ExpectedError('NOT_FOUND', `there is no service ${JSON.stringify(service)} on this node`);
  }
  local.setMaintenance(service === '' ? null : service, enable, reason, durationMs, accessorId);
  await local.saved();
}
