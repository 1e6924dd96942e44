/**
 * The folder `test/fixtures/releases/`, which has the description of the formats and the data of each
 * release.
 */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { programVersion } from '../../proto/version.ts';
import { root } from '../docs/documents.ts';

const folder = `${root}test/fixtures/releases`;

/** The release that these sources are or will become: `1.1.0` for the version `1.1.0-dev`. */
export const ownRelease = programVersion.replace(/-.*/, '');

export function pathIn(release: string, file: string): string {
  return `${folder}/${release}/${file}`;
}

/** Returns the releases that have this file, oldest first. */
export function releasesWith(file: string): string[] {
  return readdirSync(folder)
    .filter((release) => existsSync(pathIn(release, file)))
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/**
 * Returns the path at which to write a file of this release. Throws if the file exists and the version is a
 * released one.
 */
export function pathToWrite(file: string): string {
  const path = pathIn(ownRelease, file);
  if (existsSync(path) && ownRelease === programVersion && !process.env.ROLLCALL_OVERWRITE_RELEASE) {
    throw new Error(
      `${file} of release ${ownRelease} must not change, because users have data in its formats. Give rollcall its next version, with the suffix "-dev". If ${ownRelease} is not published yet, set ROLLCALL_OVERWRITE_RELEASE=1.`,
    );
  }
  mkdirSync(pathIn(ownRelease, ''), { recursive: true });
  return path;
}
