/**
 * What a loaded configuration depends on, apart from the flags and variables of the process, which cannot change.
 * Reading that again takes milliseconds. Loading it takes a process, and a second for thousands of checks.
 */
import { hash } from 'node:crypto';
import { readFile, readlink, stat } from 'node:fs/promises';
import { Problems } from '../problems.ts';
import { type ConfigFile, readConfigFiles, readText } from '../sources/files.ts';
import { type HostFacts, thisHost } from '../sources/host-addresses.ts';
import { reportSkippedFiles } from '../sources/skipped-files.ts';

export interface Inputs {
  readonly digest: string;
  /** The files of all `${file:…}`. */
  readonly referencedPaths: readonly string[];
}

/** Reads the files, and reports those that cannot be read or are skipped. `known` were read earlier. */
export async function readFiles(paths: readonly string[], known?: readonly ConfigFile[]) {
  const findings = new Problems();
  const files = known ?? (await readConfigFiles(paths, findings));
  await reportSkippedFiles(paths, files, findings);
  return { files, findings };
}

/** `referenced` has the text of each file of a `${file:…}` by its path, or null if it cannot be read. */
export async function inputsOf(
  { files, findings }: Awaited<ReturnType<typeof readFiles>>,
  referenced: ReadonlyMap<string, string | null>,
  { hostname, addresses, defaultInterface }: HostFacts,
): Promise<Inputs> {
  // A check with `cron` runs in the time zone of its host.
  const zone = await Promise.all(
    [readlink('/etc/localtime'), readFile('/etc/localtime', 'base64')].map((each) => each.catch(() => null)),
  );
  const parts = [files, findings.sorted([]), [...referenced], hostname, addresses, defaultInterface, zone];
  return { digest: hash('sha256', JSON.stringify(parts)), referencedPaths: [...referenced.keys()] };
}

export async function isUnchanged(paths: readonly string[], before: Inputs): Promise<boolean> {
  // A pipe can be read only once, so that is left to the loader.
  for (const path of [...paths, ...before.referencedPaths]) {
    const found = await stat(path).catch(() => null);
    if (!found?.isFile() && !found?.isDirectory()) return false;
  }
  const referenced = new Map<string, string | null>();
  for (const path of before.referencedPaths) referenced.set(path, await readText(path).catch(() => null));
  // A start tolerates a secret that cannot be read, but a reload reports it.
  if ([...referenced.values()].includes(null)) return false;
  return (await inputsOf(await readFiles(paths), referenced, thisHost())).digest === before.digest;
}
