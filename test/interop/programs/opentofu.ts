/** A working directory of OpenTofu with its state in rollcall. It needs no provider. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { type TestAgent, until } from '../../e2e/agents.ts';
import { findProgram } from '../../peers.ts';
import { PeerProcess } from './peer-process.ts';

const apply = ['apply', '-auto-approve', '-no-color'];

function configuration(agent: TestAgent, path: string): string {
  return `terraform {
    backend "consul" {
      address = "127.0.0.1:${agent.ports.http}"
      path = "${path}"
    }
  }
  variable "waits" {
    default = false
  }
  resource "terraform_data" "slow" {
    count = var.waits ? 1 : 0
    provisioner "local-exec" {
      command = "touch started; while [ -e started ] && [ ! -e proceed ]; do sleep 0.1; done"
    }
  }
  output "text" {
    value = file("text")
    sensitive = true
  }`;
}

export class OpenTofu {
  readonly #options: { cwd: string; env: Record<string, string> };
  #waiting: PeerProcess | undefined;

  private constructor(folder: string) {
    this.#options = { cwd: folder, env: { HOME: folder, TF_INPUT: '0' } };
  }

  /** `path` is the key of the state. */
  static async init(agent: TestAgent, path: string): Promise<OpenTofu> {
    const folder = join(agent.folder, 'tofu', path);
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'main.tf'), configuration(agent, path));
    const tofu = new OpenTofu(folder);
    await tofu.run('init');
    return tofu;
  }

  /** Returns its stdout. Rejects with its output if it fails. */
  async run(...args: string[]): Promise<string> {
    return (await execa(findProgram('tofu')!, args, this.#options)).stdout;
  }

  /** Sets the output that the next run saves in the state, and returns it. */
  async setText(bytes: number): Promise<string> {
    const text = randomBytes(bytes / 2).toString('hex');
    await writeFile(this.#file('text'), text);
    return text;
  }

  savedText(): Promise<string> {
    return this.run('output', '-raw', 'text');
  }

  apply(): Promise<string> {
    return this.run(...apply);
  }

  /** Starts a run that holds the lock until `finishApply`. */
  async startApply(): Promise<void> {
    const process = new PeerProcess('tofu', [...apply, '-var=waits=true'], this.#options);
    this.#waiting = process;
    await until('the run has started', () => {
      if (!process.running) throw new Error(`OpenTofu has exited: ${process.output}`);
      return existsSync(this.#file('started'));
    });
  }

  /** Returns the output of the run, if there is one. */
  async finishApply(): Promise<string | undefined> {
    await writeFile(this.#file('proceed'), '');
    await this.#waiting?.ended;
    return this.#waiting?.output;
  }

  #file(name: string): string {
    return join(this.#options.cwd, name);
  }
}
