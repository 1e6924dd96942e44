/** Reads the hashes of the ACL tokens that enrollment has given to a client host or remote host. */
import type { RejoinRequest } from '../../../proto/enrollment/exchange.ts';
import { readJson } from '../../../proto/runtime/store/atomic-file.ts';
import { filesIn } from '../../config/enrollment-paths.ts';
import type { AgentContext } from './context.ts';

/**
 * Returns undefined if the file is missing or damaged. The host then cannot be enrolled again without a join
 * token.
 */
export async function readTokenHashes({
  config,
  host,
}: AgentContext): Promise<RejoinRequest['secretHashes']> {
  const path = filesIn(config.enrollment!.directory).tokenHashes;
  return (await readJson(host.disk, path).catch(() => undefined)) as RejoinRequest['secretHashes'];
}
