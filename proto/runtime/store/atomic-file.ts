/** Replaces small files. */
import type { Disk, OpenOptions } from '../host.ts';

/**
 * Replaces a file so that after a crash it has either the old or the new content. The content may be given in
 * parts. Rejects with the error of the disk.
 */
export async function writeFileAtomically(
  disk: Disk,
  path: string,
  content: Uint8Array | Iterable<Uint8Array>,
  options: { readonly mode?: number } = {},
): Promise<void> {
  const temporary = `${path}.tmp`;
  // Remove a temporary file left by a crash instead of reusing it, because it may have different permissions.
  await disk.remove(temporary);
  const file = await disk.open(temporary, { create: true, exclusive: true, ...options });
  try {
    let position = 0;
    for (const bytes of content instanceof Uint8Array ? [content] : content) {
      await file.write(position, bytes);
      position += bytes.length;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
  await disk.syncFolder(path.slice(0, path.lastIndexOf('/')) || '/');
}

/** Returns undefined when the file does not exist. Throws a SyntaxError when it is not JSON. */
export async function readJson(disk: Disk, path: string): Promise<unknown> {
  const bytes = await disk.readFile(path);
  return bytes === undefined ? undefined : JSON.parse(Buffer.from(bytes).toString('utf8'));
}

/**
 * Overwrites a JSON file in place, which costs one block and no change of the folder. A power cut can damage
 * the file, so `value` needs a checksum. Rejects with the error of the disk.
 */
export async function overwriteJson(
  disk: Disk,
  path: string,
  value: unknown,
  options: OpenOptions,
): Promise<void> {
  const file = await disk.open(path, options);
  try {
    await file.write(0, Buffer.from(JSON.stringify(value).padEnd(await file.size())));
  } finally {
    await file.close();
  }
}

export async function writeJsonAtomically(disk: Disk, path: string, value: unknown): Promise<void> {
  await writeFileAtomically(disk, path, Buffer.from(`${JSON.stringify(value, null, 2)}\n`));
}
