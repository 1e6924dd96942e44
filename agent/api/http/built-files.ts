/** The constant responses that `npm run build` writes to files: the web page and the OpenAPI document. */
import { readFile } from 'node:fs/promises';
import { programFiles } from '../../program-files.ts';
import { compress } from './json/json-body.ts';
import type { ApiResponse } from './response.ts';

type Constant = NonNullable<ApiResponse['constant']>;

/** The files that were requested and exist, by path. All of them together have about two megabytes. */
const cached = new Map<string, Promise<Constant | null>>();

/** Reads a file below `dist/agent/`, or returns null if it does not exist. */
export function readBuilt(path: string): Promise<Buffer | null> {
  return readFile(`${programFiles.servedFolder}/${path}`).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
}

/** Like `readBuilt`, but reads and compresses the file only once, because anybody may request it. */
export function cachedBuilt(path: string): Promise<Constant | null> {
  if (!cached.has(path)) cached.set(path, load(path));
  return cached.get(path)!;
}

async function load(path: string): Promise<Constant | null> {
  let file: Constant | null = null;
  try {
    const plain = await readBuilt(path);
    file = plain && { plain, gzipped: await compress(plain) };
    return file;
  } finally {
    if (file === null) cached.delete(path);
  }
}
