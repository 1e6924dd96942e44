/** Examines whether an agent in a container sees its host. */

import { MountedHost } from '../../../checks/host/host-root/mounted-host.ts';
import { prefixOf } from '../../../checks/host/image.ts';
import { orPassing, type Result, skipped, warning } from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';

export async function examineHostRoot({ hostRoot }: AgentConfig): Promise<readonly Result[]> {
  const root = prefixOf(hostRoot);
  if (root === '') return [skipped('The agent sees only its container. To watch the host, set host_root.')];
  const missing = await new MountedHost(root).missingMount(true);
  const problems = missing === null ? [] : [warning(`The agent cannot see the host: ${missing}.`, '')];
  if (process.getuid?.() === 0) {
    const message = `The agent runs as root, and so can write to the disks below ${root}.`;
    problems.push(warning(message, 'Start the container with --user 65534:10001.'));
  }
  return orPassing(problems, `The disks and processes of the host are visible at ${root}.`);
}
