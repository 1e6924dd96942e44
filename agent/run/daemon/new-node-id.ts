/** What an agent does after it has found another agent with its node id or its name. */
import { ExpectedError } from '../../../proto/errors.ts';
import type { NodeIdHolder } from '../../../proto/rpc/rpc.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { nameConflictAdvice, refusedCopyAdvice } from '../../link/enrollment/advice.ts';

/**
 * Gives this agent a new node id, because its data directory is a copy of another running agent's. Throws
 * NAME_TAKEN if the other agent also has the same node name, and NODE_ID_IN_USE if the configuration sets
 * `node_id`.
 */
export async function takeNewNodeId(
  folder: DataFolder,
  config: AgentConfig,
  { data }: ExpectedError,
  logger: Logger,
): Promise<void> {
  const { nodeName, nodeId } = config;
  const { node, address, hasOtherId } = data as NodeIdHolder;
  const other = `the agent ${node} (${address})`;
  if (nodeId === null && !hasOtherId) {
    await folder.takeNewId();
    const { nodeId: id, copyOf } = folder.meta;
    logger.warn(`the data directory is a copy of that of ${other}: this agent takes the new node id ${id}`, {
      copyOf,
    });
  }
  if (config.enrollment !== null && node === nodeName) {
    if (!folder.meta.isRefusedCopy) await folder.update({ isRefusedCopy: true });
    const text = `this host is refused until it enrolls again, because ${other} has used its node name: ${refusedCopyAdvice(config)}`;
    throw new ExpectedError('NAME_TAKEN', text);
  }
  if (nodeId !== null) {
    const text = `node_id ${nodeId} is in use by ${other}: remove node_id from the configuration, or set another one`;
    throw new ExpectedError('NODE_ID_IN_USE', text);
  }
  if (node !== nodeName) return;
  const text = `the node name ${nodeName} is in use by ${other}, from which this data directory was copied: ${nameConflictAdvice(config)}`;
  throw new ExpectedError('NAME_TAKEN', text);
}
