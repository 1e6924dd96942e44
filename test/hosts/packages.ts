/**
 * The packages that `npm run package` has built, and their installation as docs/how-to/install.md describes
 * it.
 */
import { readFileSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { programVersion } from '../../proto/version.ts';
import { root } from '../docs/documents.ts';
import { documentedBlock } from './documents.ts';
import type { Host } from './host.ts';

// `npm run test:chaos` builds into a folder of its own, so that it can run at the same time as
// `npm run test:hosts`.
export const packageFolder = process.env.ROLLCALL_HOSTS_PACKAGES ?? `${root}dist/package`;

const isArm = process.arch === 'arm64';
const formats = {
  deb: { heading: 'Debian and Ubuntu', file: `rollcall_VERSION_${isArm ? 'arm64' : 'amd64'}.deb` },
  rpm: { heading: 'Fedora, RHEL and SUSE', file: `rollcall-VERSION-1.${isArm ? 'aarch64' : 'x86_64'}.rpm` },
  tarball: { heading: 'Other distributions', file: `rollcall-VERSION-linux-${process.arch}.tar.gz` },
};

export type Format = keyof typeof formats;

/**
 * Returns a version as dpkg and rpm write it: `1.0.0~rc.2` for `1.0.0-rc.2`, which they then order before
 * `1.0.0`.
 */
export function packageVersion(version: string): string {
  return version.replaceAll('-', '~');
}

/** Returns the path of a package in `folder`. */
export function packagePath(format: Format, folder = packageFolder, version = programVersion): string {
  return `${folder}/${formats[format].file.replace('VERSION', format === 'tarball' ? version : packageVersion(version))}`;
}

export interface Release {
  readonly version: string;
  /** The folder with its packages. */
  readonly packages: string;
}

export const currentRelease: Release = { version: programVersion, packages: packageFolder };

/** Returns the release that the script `previous-release` has built. */
export function previousRelease(): Release {
  const packages = process.env.ROLLCALL_HOSTS_PREVIOUS_RELEASE!;
  return { version: readFileSync(`${packages}/VERSION`, 'utf8').trim(), packages };
}

/** Makes the package of this release the only package in the home folder of `admin`. */
export async function copyPackage(
  host: Host,
  { version, packages }: Release,
  format: Format = 'deb',
): Promise<void> {
  const path = packagePath(format, packages, version);
  await host.run('rm -f /home/admin/rollcall[-_]*');
  await copyFile(path, `${host.disk}/home/admin/${basename(path)}`);
}

/** Copies the package into the home folder of `admin`, who then runs the commands of the guide. */
export async function install(host: Host, format: Format = 'deb', release = currentRelease): Promise<void> {
  await copyPackage(host, release, format);
  const commands = documentedBlock('docs/how-to/install.md', formats[format].heading, 'sh').trim();
  // The RPM database of a Debian system is empty, so rpm does not know that the libraries are installed.
  await host.run(format === 'rpm' ? `${commands} --nodeps` : commands, { user: 'admin' });
}
