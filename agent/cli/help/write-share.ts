/**
 * `node write-share.js FOLDER`: writes man pages and completion scripts in the layout of /usr/share.
 * `npm pack` runs it.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buildProgram } from '../program.ts';
import { processIo } from '../terminal.ts';
import { completionScripts } from './completion-scripts.ts';
import { manPages } from './man-pages.ts';

const folder = process.argv[2] ?? 'dist/share';
const date = new Date(Number(process.env.SOURCE_DATE_EPOCH) * 1_000 || Date.now());
const pages = manPages(await buildProgram(processIo(), () => true), date);
const files = [...pages].map(([name, text]) => ({ path: `man/man1/${name}`, text }));
for (const { path, text } of [...files, ...Object.values(completionScripts)]) {
  await mkdir(dirname(join(folder, path)), { recursive: true });
  await writeFile(join(folder, path), text);
}
