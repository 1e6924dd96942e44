/** The defaults of an agent that watches its host from a container. */
import { readFile } from 'node:fs/promises';
import { readTextFile } from '../../checks/host/path-access.ts';
import { programFiles } from '../program-files.ts';
import type { ConfigFile } from './sources/files.ts';
import type { HostFacts } from './sources/host-addresses.ts';
import { fromPlain, placeOfSource, plainAt, type SourceObject } from './sources/source-tree.ts';

/** Returns the layer of `ROLLCALL_HOST_ROOT`, if that variable is set. */
export function hostRootLayers({ env }: HostFacts): SourceObject[] {
  const root = env.ROLLCALL_HOST_ROOT;
  return root ? [fromPlain({ host_root: root }, placeOfSource('ROLLCALL_HOST_ROOT')) as SourceObject] : [];
}

/** Returns the `host_root` of the last validated layer that has one, without a slash at its end. */
export function hostRootIn(...layers: readonly SourceObject[]): string | null {
  const root = layers.map((layer) => plainAt(layer, ['host_root'])).findLast((each) => each !== undefined);
  return typeof root === 'string' ? root.replace(/(?<=.)\/$/, '') : null;
}

/** Replaces the name of the container, which changes with each new container, with that of the host. */
export async function withNameOfHost(host: HostFacts, root: string): Promise<HostFacts> {
  if (root === '') return host;
  const text = await readTextFile('/etc/hostname', undefined, root).catch(() => '');
  return { ...host, hostname: /^(?!localhost\b)[^#\s]+/m.exec(text)?.[0] ?? host.hostname };
}

export async function readPackagedChecks(): Promise<ConfigFile> {
  const path = programFiles.packagedChecks;
  return { path, text: await readFile(path, 'utf8'), isInFolder: false };
}
