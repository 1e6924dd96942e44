/** The command line of the systemd service. */
import { existsSync, readFileSync } from 'node:fs';

/** This file runs from `test/bench` and, compiled, from `dist/test/bench`. */
const unit = ['../../examples/systemd/rollcall.service', '../../../examples/systemd/rollcall.service']
  .map((path) => new URL(path, import.meta.url))
  .find((url) => existsSync(url))!;

const text = readFileSync(unit, 'utf8').replaceAll('\\\n', ' ');
const words = (/^ExecStart=(.*)$/m.exec(text)?.[1] ?? '').trim().split(/\s+/);
const programAt = words.findIndex((word) => word.endsWith('.js'));

/** Words of `ExecStart=`, without the flags of Node.js. */
export function serviceCommand(): string[] {
  return words.toSpliced(1, programAt - 1);
}

export function nodeFlagsOfService(): string[] {
  return words.slice(1, programAt);
}
