/** Reads the checks that the agent has already, also while the agent is stopped. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { AgentWork } from '../../../proto/schema/rpc/applied.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problems.ts';
import { allChecks } from '../../config/reload/config-diff.ts';
import { plainAt, valueAt } from '../../config/sources/source-tree.ts';
import type { ApiRegistrations } from '../../local/registrations.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import type { Io } from '../terminal.ts';
import { asAgentUser, hostForFiles, type Service } from '../validate/as-service.ts';

const warningsMax = 5;

/** Returns what the agent checks and allows, and a sentence about each source that could not be read. */
export async function readAgentChecks(path: string, service: Service | null, io: Pick<Io, 'env'>) {
  // The default folder is missing on a host without the package.
  const paths = path === defaultConfigDir && !existsSync(path) ? [] : [path];
  const request = { ...(service?.request ?? { paths, flags: {} }), partial: true };
  const { definitions, problems, tree, files } = await loadConfig(request, await hostForFiles(paths, io));
  const failures = problems.filter(({ level }) => level === 'error').map(formatProblem);
  // The HTTP API does not show what a check examines, so the other checks are read from the data directory.
  // The agent's user controls that directory, so root must not follow its links.
  const dataDir = String(plainAt(tree, ['data_dir']) ?? '/nonexistent');
  const stored = <Value>(key: string): Promise<Value | undefined> => {
    const file = `${dataDir}/local/${key}.state.json`;
    return asAgentUser(service, dataDir, () => readFile(file, 'utf8'))
      .then((text) => JSON.parse(text).value)
      .catch(({ code = 'not JSON' }) => void (code === 'ENOENT' || failures.push(`${file}: ${code}`)));
  };
  const ofApi = (await stored<ApiRegistrations>('registrations')) ?? { checks: [], services: [] };
  const applied = (await stored<AgentWork>('applied'))?.checks.map(({ definition }) => definition) ?? [];
  const scripts = ['enable_local_script_checks'];
  return {
    existing: [...allChecks(definitions), ...allChecks(ofApi), ...applied],
    allowsScripts: plainAt(tree, scripts) !== false || !files.includes(valueAt(tree, scripts)!.at.file),
    warnings: failures.slice(0, warningsMax).map((text) => `Existing checks may be proposed again: ${text}`),
  };
}
