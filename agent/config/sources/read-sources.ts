/** The first step of loading a configuration, which needs no parser. */
import { type Problem, Problems } from '../problems.ts';
import { type ConfigFile, readConfigFiles } from './files.ts';
import { reportSkippedFiles } from './skipped-files.ts';

export interface Sources {
  readonly files: readonly ConfigFile[];
  /** Errors about files that cannot be read, and warnings about skipped files. */
  readonly problems: readonly Problem[];
}

/** Reads the files and folders in `paths`. The problems are also added to `problems`, which must be empty. */
export async function readSources(paths: readonly string[], problems = new Problems()): Promise<Sources> {
  const files = await readConfigFiles(paths, problems);
  await reportSkippedFiles(paths, files, problems);
  return { files, problems: problems.sorted([]) };
}
