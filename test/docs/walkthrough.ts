/**
 * Follows a document in a temporary folder: saves its files and runs its commands. The conventions are in
 * CONTRIBUTING.md.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect } from 'vitest';
import type { Installation } from '../e2e/packages/installation.ts';
import { program } from '../launcher/command.ts';
import type { Ports } from '../launcher/host.ts';
import { blocksOf, read, root, sectionOf } from './documents.ts';

/** Each repetition starts processes, so a shorter interval would keep a core busy. */
const patience = { timeout: 90_000, interval: 1_000 };

export class Walkthrough {
  /**
   * Blocks with these commands are not run, because they change the machine. `npm run test:hosts` runs those
   * with sudo.
   */
  protected readonly notRun: RegExp = /\b(sudo|npm|docker) /;
  readonly #folder: string;
  readonly #ports: Ports;
  readonly #replacements: Readonly<Record<string, string | number>>;
  /** Process groups that may still run. */
  readonly #groups: number[] = [];
  #runs = 0;

  /**
   * Commands connect to the agent at `ports`. `replacements` are for other ports and URLs in the document.
   * Without `installation`, the commands and programs use the build of this checkout.
   */
  constructor(
    folder: string,
    ports: Ports,
    replacements: Readonly<Record<string, string | number>> = {},
    installation?: Installation,
  ) {
    this.#folder = folder;
    this.#ports = ports;
    const portFlags = `--http-port ${ports.http} --dns-port ${ports.dns} --serf-port ${ports.serf} --server-port ${ports.server}`;
    this.#replacements = {
      '/etc/': `${folder}/etc/`,
      '/tmp/': `${folder}/`,
      'agent --dev': `agent --dev ${portFlags}`,
      8500: ports.http,
      8600: ports.dns,
      8301: ports.serf,
      ...replacements,
    };
    const command = installation ? `'${installation.command}'` : `'${process.execPath}' '${program}'`;
    this.save('bin/rollcall', `#!/bin/sh\nexec ${command} "$@"\n`, 0o755);
    // The programs in documents import the client from the package.
    const installed = join(folder, 'node_modules/rollcall');
    mkdirSync(dirname(installed), { recursive: true });
    rmSync(installed, { force: true });
    symlinkSync(installation?.root ?? root, installed);
  }

  /** Returns the absolute path. */
  save(name: string, text: string, mode = 0o600): string {
    const path = resolve(this.#folder, name);
    if (!path.startsWith(`${this.#folder}/`)) throw new Error(`${name} is outside of the temporary folder`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode });
    return path;
  }

  /** The text with the paths and ports of this test. */
  localized(text: string): string {
    const longestFirst = Object.keys(this.#replacements).sort((a, b) => b.length - a.length);
    const pattern = longestFirst.map(escaped).join('|');
    return text.replace(new RegExp(pattern, 'g'), (found) => String(this.#replacements[found]));
  }

  /** With `heading`, only that section, for guides whose steps are on different hosts. */
  async follow(document: string, heading?: string): Promise<void> {
    const markdown = heading === undefined ? read(document) : sectionOf(read(document), heading);
    const blocks = blocksOf(this.localized(markdown));
    const runsBefore = this.#runs;
    for (const [index, { language, text }] of blocks.entries()) {
      const file = /^(?:#|\/\/) (\S+\.(?:yaml|hcl|mjs))\n/.exec(text)?.[1];
      const next = blocks[index + 1];
      if (file !== undefined) this.save(file, text);
      else if (language === 'sh' && !this.notRun.test(text))
        await this.#run(text, next?.language === 'text' ? next.text : null);
    }
    if (heading !== undefined) expect(blocks, heading).not.toEqual([]);
    else expect(this.#runs, `commands in ${document}`).toBeGreaterThan(runsBefore);
  }

  /**
   * Runs commands that prepare for a document, and fails if they do. Paths and ports are replaced as in a
   * document.
   */
  run(script: string): Promise<void> {
    return this.#run(this.localized(script), null);
  }

  stop(): void {
    for (const group of this.#groups) {
      try {
        process.kill(-group, 'SIGKILL');
      } catch {
        // All of its processes have ended.
      }
    }
  }

  async #run(script: string, shown: string | null): Promise<void> {
    const keepsRunning = script.endsWith('# keeps running\n');
    if (shown !== null) {
      const running = keepsRunning ? this.#start(script) : null;
      const output = async () => (running ?? (await this.#complete(script))).output();
      await expect.poll(output, { ...patience, message: script }).toMatch(patternOf(shown));
    } else if (keepsRunning) {
      const { output } = this.#start(script);
      // A person types the next command only when the agent has reported its start.
      if (script.includes('rollcall agent '))
        await expect.poll(output, { ...patience, message: script }).toMatch(/ agent \S+ started /);
    } else {
      const { exitCode, output } = await this.#complete(script);
      expect(exitCode, `${script}\n${output()}`).toBe(0);
    }
  }

  async #complete(script: string) {
    const { child, output } = this.#start(script);
    const [exitCode] = await once(child, 'exit');
    return { exitCode, output };
  }

  #start(script: string) {
    const log = this.save(`output-${++this.#runs}`, '');
    const child = spawn('bash', ['-e', '-o', 'pipefail', '-c', `exec >>'${log}' 2>&1\n${script}`], {
      cwd: this.#folder,
      env: {
        PATH: `${join(this.#folder, 'bin')}:${process.env.PATH}`,
        NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
        HOME: this.#folder,
        // Not the place where `rollcall init` has left the links to its tokens: only root may use those.
        XDG_CONFIG_HOME: join(this.#folder, 'user-config'),
        ROLLCALL_HTTP_ADDR: `127.0.0.1:${this.#ports.http}`,
      },
      detached: true,
      stdio: 'ignore',
    });
    if (/(&|# keeps running)$/m.test(script)) this.#groups.push(child.pid!);
    return { child, output: () => readFileSync(log, 'utf8') };
  }
}

/** Matches an output that has all these lines, in any order and with any width of columns. */
function patternOf(shown: string): RegExp {
  const lines = shown
    .trim()
    .split('\n')
    .map((line) => escaped(line.trim()).replace(/ *… */g, '.*').replace(/\s+/g, '\\s+'));
  return new RegExp(`^${lines.map((line) => `(?=[^]*?${line})`).join('')}`);
}

function escaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}
