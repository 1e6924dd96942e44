/** A compiled copy of the sources in which one mutant at a time is applied. */
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { transformWithEsbuild } from 'vite';
import type { Mutant } from './mutant.ts';

export interface Detection {
  readonly seed: number;
  readonly rule: string;
  readonly text: string;
}

const folders = [
  'agent',
  'checks',
  'proto',
  'server',
  'test/proto',
  'test/server',
  'test/sim',
  'test/mutants',
];
/** A mutant with an endless loop is detected by this timeout. */
const timeoutMs = 600_000;

export class MutantTree {
  readonly #root: string;
  readonly #path: string;

  private constructor(root: string, path: string) {
    this.#root = root;
    this.#path = path;
  }

  /** `root` is the repository. */
  static async copy(root: string): Promise<MutantTree> {
    const path = await mkdtemp(join(tmpdir(), 'rollcall-mutants-'));
    for (const folder of folders) {
      await mkdir(join(path, folder), { recursive: true });
      await cp(join(root, folder), join(path, folder), { recursive: true });
    }
    for (const file of ['package.json', 'tsconfig.json']) await cp(join(root, file), join(path, file));
    await symlink(join(root, 'node_modules'), join(path, 'node_modules'));
    const config = {
      extends: './tsconfig.json',
      compilerOptions: { noEmit: false, noCheck: true, outDir: 'dist' },
      include: [],
      files: ['test/mutants/run-mutants.ts'],
    };
    await writeFile(join(path, 'tsconfig.mutants.json'), JSON.stringify(config));
    await execa(join(root, 'node_modules/.bin/tsc'), ['-p', 'tsconfig.mutants.json'], { cwd: path });
    return new MutantTree(root, path);
  }

  /** Simulates up to `count` seeds with the mutant. Null: no rule was violated. Throws when the mutant does not match its file. */
  async detect(
    mutant: Mutant | null,
    { first, count, minutes }: { first: number; count: number; minutes: number },
  ): Promise<Detection | null> {
    if (mutant !== null) await this.#compile(mutant.file, await mutated(this.#root, mutant));
    try {
      const args = [
        'dist/test/mutants/run-mutants.js',
        `${first}`,
        `${count}`,
        `${minutes}`,
        ...(mutant === null ? [] : simulationOf(mutant)),
      ];
      const result = await execa('node', args, { cwd: this.#path, timeout: timeoutMs, reject: false });
      if (result.timedOut) return { seed: first, rule: 'liveness', text: 'the simulation does not end' };
      // Errors of the simulated program are violations. This one means that the simulation did not run.
      if (result.failed) throw new Error(result.stderr);
      return JSON.parse(result.stdout) as Detection | null;
    } finally {
      if (mutant !== null) {
        await this.#compile(mutant.file, await readFile(join(this.#root, mutant.file), 'utf8'));
      }
    }
  }

  async remove(): Promise<void> {
    await rm(this.#path, { recursive: true, force: true });
  }

  /** Compiles one file; much faster than `tsc`. */
  async #compile(file: string, text: string): Promise<void> {
    const { code } = await transformWithEsbuild(text, file, { target: 'esnext', sourcemap: false });
    const out = join(this.#path, 'dist', file.replace(/\.ts$/, '.js'));
    await writeFile(out, code.replaceAll(/(['"])(\.{1,2}\/[^'"]+)\.ts\1/g, '$1$2.js$1'));
  }
}

/** The last arguments of `run-mutants.ts`. */
function simulationOf({ history, notify, locks, faults = [] }: Mutant): string[] {
  if (locks !== undefined) return ['locks', locks];
  return [history ? 'history' : notify ? 'notify' : faults.join()];
}

/** The text of the file with the mutant. Throws when `from` does not occur exactly once. */
export async function mutated(root: string, { name, file, from, to }: Mutant): Promise<string> {
  const text = await readFile(join(root, file), 'utf8');
  const pieces = text.split(from);
  if (pieces.length !== 2)
    throw new Error(`${name}: the text to replace occurs ${pieces.length - 1} times in ${file}`);
  return pieces.join(to);
}
