/**
 * Fails if `node_modules` in the current folder has other versions than `package-lock.json`, as after a
 * `git pull` without `npm ci`. The compiler, the bundlers and the libraries of the web page come from there,
 * so the packages would differ from those of the commit.
 */
import { existsSync, readFileSync } from 'node:fs';

const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
for (const [folder, { version, optional }] of Object.entries(packages)) {
  if (folder === '') continue;
  const manifest = `${folder}/package.json`;
  const installed = existsSync(manifest) ? JSON.parse(readFileSync(manifest, 'utf8')).version : undefined;
  if (installed === version || (installed === undefined && optional)) continue;
  const found = installed === undefined ? 'is missing' : `has version ${installed}`;
  console.error(`${folder} ${found}, but package-lock.json has version ${version}. Run npm ci.`);
  process.exit(1);
}
