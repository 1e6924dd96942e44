/**
 * Imports the code of `rollcall doctor` on first use, so that it uses no memory in an agent that is never
 * examined.
 */
import { findOpenFileError } from '../../../checks/open-file-limits.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import { critical, type Diagnosis } from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { GossipingAgent } from './cluster.ts';
import type { RemoteAgent } from './remote.ts';

const load = lazyImport(() => import('./diagnose.ts'));

/**
 * Runs the doctor's examinations inside the agent. If there are too few file descriptors to load their code,
 * that is the only finding.
 */
export async function diagnoseAgent(
  config: AgentConfig,
  agent: GossipingAgent | RemoteAgent,
): Promise<Diagnosis> {
  try {
    return await (await load()).diagnose(config, agent);
  } catch (error) {
    const message = findOpenFileError(error);
    if (message === undefined) throw error;
    return { Node: config.nodeName, Findings: [{ Subject: 'descriptors', ...critical(message, '') }] };
  }
}
