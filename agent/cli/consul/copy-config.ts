import { spawnSync } from 'node:child_process';
import { chmod, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../../proto/errors.ts';
import { yamlOf } from '../../config/convert.ts';
import { withConsulKeys } from '../../config/definitions/consul-checks.ts';
import { loadConfig, readTree } from '../../config/load.ts';
import { Problems } from '../../config/problems.ts';
import { readConfigFiles } from '../../config/sources/files.ts';
import { mergeLayers } from '../../config/sources/merge.ts';
import { consulPathsOf } from '../../config/sources/parse.ts';
import { fromPlain, map, placeOfSource, type SourceObject } from '../../config/sources/source-tree.ts';
import { reportProblems } from '../commands/config.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';

/**
 * The keys whose effect applications see. The other keys belong to Consul's own cluster, and its watches would
 * run twice.
 */
const copiedKeys =
  `services checks node_name node_meta datacenter client_addr domain alt_domain recursors dns_config
  enable_local_script_checks enable_script_checks acl.tokens.default`.split(/\s+/);

/**
 * Replaces `consul.yaml` in `configDir` with those keys of Consul's files at `path`. Prints each error with its
 * place in these files, and then rejects with `Exit` and writes nothing.
 */
export async function copyConfig(path: string, configDir: string, io: Io): Promise<void> {
  const problems = new Problems();
  const files = await readConfigFiles([path], problems);
  const trees = files.flatMap((file) => readTree(file, problems) ?? []);
  await reportProblems(problems.sorted([]), io);
  const leftOut: string[] = [];
  const copied = (tree: SourceObject, prefix: string): SourceObject =>
    map(
      [...tree.entries].flatMap(([name, { keyAt, value }]) => {
        const key = prefix + name;
        if (copiedKeys.includes(key)) return [[name, { keyAt, value }] as const];
        const inner = value.kind === 'map' && copied(value, `${key}.`);
        if (inner && inner.entries.size > 0) return [[name, { keyAt, value: inner }] as const];
        if (prefix === '') leftOut.push(key);
        return [];
      }),
      tree.at,
    );
  const kept = copied(mergeLayers([map([], placeOfSource(path)), ...trees]), '');
  // `init` and `enroll` turn access control on only after they have validated a default token.
  const enabled = fromPlain(kept.entries.has('acl') ? { acl: { enabled: true } } : {}, kept.at);
  const extra = mergeLayers([withConsulKeys(kept, consulPathsOf(files)), enabled as SourceObject]);
  await reportProblems((await loadConfig({ paths: [], flags: {}, partial: true, extra })).problems, io);
  const [file, draft] = [join(configDir, 'consul.yaml'), join(configDir, '.consul.yaml')];
  try {
    // The file may have secrets. Without the user of the service, it keeps the group of this process.
    await writeFile(draft, `# Written by \`rollcall consul copy-config\`.\n${yamlOf(extra)}`, {
      mode: 0o600,
    });
    spawnSync('chgrp', ['rollcall', draft]);
    await chmod(draft, 0o640);
    await rename(draft, file);
  } catch (error) {
    throw new Exit(exitFailed, `cannot write ${file}: ${messageOf(error)}`);
  }
  await io.print(`Wrote ${file}.\nLeft out: ${leftOut.sort().join(', ') || 'nothing'}\n`);
}
