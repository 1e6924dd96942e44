/** Whether a running agent does what its configuration files say. */
import { orPassing, type Result, warning } from '../../../proto/schema/doctor-finding.ts';
import { changedFilesText } from '../../../proto/wording/changed-files.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { changedFiles } from '../../config/reload/changed-files.ts';
import { allChecks } from '../../config/reload/config-diff.ts';

export async function examineConfigFiles(config: AgentConfig): Promise<readonly Result[]> {
  const problems = allChecks(config).flatMap(({ id, spec }) =>
    spec.type === 'refused'
      ? warning(`The check ${id} is not run: ${spec.reason.replaceAll('\n', ' ')}.`, '')
      : [],
  );
  const changed = await changedFiles(config);
  if (changed.length > 0) problems.push(warning(changedFilesText(changed), 'Run `sudo rollcall reload`.'));
  return orPassing(problems, 'No configuration file has changed since the last start or reload.');
}
