/**
 * Describes everything that the result of `loadConfig` depends on, so that a later process can find out whether the
 * result would be the same. If the loader ever reads something else, that must be added here.
 */
import { createHash } from 'node:crypto';
import { readdir, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { localTimezone } from '../../../proto/text/period.ts';
import { type AddressRequest, chooseAddress } from '../../address/choose-address.ts';
import type { HostNetwork } from '../../address/host-network.ts';
import { readSavedAddress } from '../../address/saved-address.ts';
import type { AgentConfig } from '../agent-config.ts';
import type { LoadRequest, LoadResult } from '../load.ts';
import { referencedBytesMax } from '../sources/env-and-file-refs.ts';
import { isConfigName, readText } from '../sources/files.ts';
import type { HostFacts } from '../sources/host-addresses.ts';
import { readSources, type Sources } from '../sources/read-sources.ts';

/** What the loader has looked up because the files have told it to. */
export interface Lookups {
  /** The paths of `${file:…}` references. */
  readonly files: readonly string[];
  /** Whether an address template has used the addresses of the host. */
  readonly hasTemplates: boolean;
  /** Whether there is a status page, whose default time zone is that of the host. */
  readonly hasStatusPage: boolean;
  /** Null unless the agent has chosen its address. */
  readonly addressRequest: Omit<AddressRequest, 'saved'> | null;
}

export interface Inputs {
  /** A hash of the request, the files, the host name and the working directory. */
  readonly given: string;
  readonly lookups: Lookups;
  /** A hash of the results of the lookups. */
  readonly found: string;
}

/**
 * Runs `load` and records its inputs while it reads them, because they may have changed a moment later.
 *
 * `inputs` is null if the result must not be stored. That is so if it has errors, or a value from the environment or from a
 * file outside the data directory and the configuration folders. Such secrets may be kept off the disk on purpose.
 */
export async function recordInputs(
  request: LoadRequest,
  host: HostFacts,
  load: (host: HostFacts) => Promise<LoadResult>,
): Promise<LoadResult & { readonly inputs: Inputs | null; readonly hasPipe: boolean }> {
  const texts = new Map<string, string>();
  const used = new Set<string | symbol>();
  let isStorable = true;
  const read = async (path: string) => {
    const text = await readText(path);
    if ((texts.get(path) ?? text) !== text) isStorable = false;
    texts.set(path, text);
    return text;
  };
  const env = new Proxy(host.env, {
    get(variables, name) {
      isStorable = false;
      return Reflect.get(variables, name);
    },
  });
  const result = await load(
    new Proxy(
      { ...host, env, read },
      {
        get(facts, name) {
          used.add(name);
          return Reflect.get(facts, name);
        },
      },
    ),
  );
  const { config, sources } = result;
  const files = [...texts.keys()];
  const hasPipe = !(await areRegularFiles([...sources.files.map(({ path }) => path), ...files]));
  if (config === null || !isStorable || !(await areInOwnFolders(files, config)))
    return { ...result, hasPipe, inputs: null };
  const { addressChoice } = config;
  const lookups = {
    files,
    hasTemplates: used.has('addresses') || used.has('defaultInterface'),
    hasStatusPage: config.statusPage !== null,
    addressRequest: addressChoice && {
      servers: addressChoice.request.servers,
      families: addressChoice.request.families,
    },
  };
  const found = hashOfFound(lookups, [...texts.values()], host, addressChoice);
  return { ...result, hasPipe, inputs: { given: hashOfGiven(request, sources, host), lookups, found } };
}

async function areRegularFiles(paths: readonly string[]): Promise<boolean> {
  const found = await Promise.all(paths.map((path) => stat(path).catch(() => null)));
  return found.every((facts) => facts?.isFile());
}

async function areInOwnFolders(files: readonly string[], { dataDir, configPaths }: AgentConfig) {
  const real = (path: string) => realpath(path).catch(() => null);
  const folders = await Promise.all([...configPaths, ...(dataDir === null ? [] : [dataDir])].map(real));
  return (await Promise.all(files.map(real))).every((file) =>
    folders.some((folder) => folder !== null && file?.startsWith(`${folder}/`)),
  );
}

/** Reads the files as the loader does. Returns null if one is a pipe or a device, which only the loader may read. */
export async function readGiven(request: LoadRequest, host: HostFacts) {
  for (const path of request.paths) {
    const names = (await stat(path)).isDirectory() ? (await readdir(path)).filter(isConfigName) : null;
    for (const file of names?.filter((name) => !name.startsWith('.')).map((name) => join(path, name)) ?? [
      path,
    ]) {
      const facts = await stat(file);
      if (!facts.isFile() && !facts.isDirectory()) return null;
    }
  }
  const sources = await readSources(request.paths);
  return { files: sources.files, given: hashOfGiven(request, sources, host) };
}

/** Repeats the lookups, and returns what `Inputs.found` would be now. Rejects if a file cannot be read. */
export async function lookUpAgain(
  lookups: Lookups,
  dataDir: string,
  host: HostFacts,
  network: HostNetwork,
): Promise<string> {
  const texts: string[] = [];
  for (const path of lookups.files) {
    const facts = await stat(path);
    if (!facts.isFile() || facts.size > referencedBytesMax) throw new Error(`${path} is not a small file`);
    texts.push(await readText(path));
  }
  const { addressRequest } = lookups;
  const choice =
    addressRequest &&
    (await chooseAddress({ ...addressRequest, saved: await readSavedAddress(dataDir) }, network));
  return hashOfFound(lookups, texts, host, choice);
}

function hashOfGiven(request: LoadRequest, sources: Sources, { hostname, folder }: HostFacts): string {
  return hashOf([request, sources, hostname, folder]);
}

function hashOfFound(
  { hasTemplates, hasStatusPage }: Lookups,
  texts: readonly string[],
  { addresses, defaultInterface }: HostFacts,
  choice: AgentConfig['addressChoice'],
): string {
  return hashOf([
    texts,
    hasTemplates && [addresses, defaultInterface],
    hasStatusPage && localTimezone(),
    choice,
  ]);
}

export function hashOf(values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex');
}
