/** The command line of the systemd service. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const unit = 'examples/systemd/rollcall.service';
export const ownCheckout = fileURLToPath(new URL('../..', import.meta.url));

function execStartOf(checkout: string) {
  const text = readFileSync(join(checkout, unit), 'utf8').replaceAll('\\\n', ' ');
  const words = (/^ExecStart=(.*)$/m.exec(text)?.[1] ?? '').trim().split(/\s+/);
  return { words, programAt: words.findIndex((word) => word.endsWith('.js')) };
}

/** Words of `ExecStart=`, without the flags of Node.js. */
export function serviceCommand(): string[] {
  const { words, programAt } = execStartOf(ownCheckout);
  return words.toSpliced(1, programAt - 1);
}

export function nodeFlagsOfService(checkout = ownCheckout): string[] {
  const { words, programAt } = execStartOf(checkout);
  return words.slice(1, programAt);
}

/** Returns the flags that the launcher script of the packages gives an agent. */
export function launcherFlagsOf(checkout = ownCheckout): string[] {
  const launcher = readFileSync(join(checkout, 'agent/package/rollcall'), 'utf8');
  return /^common_flags='(.*)'$/m.exec(launcher)![1]!.split(' ');
}

/** The variables of the service that change the memory of an agent. */
export function mallocEnvOfService(checkout = ownCheckout): Record<string, string> {
  const lines = readFileSync(join(checkout, unit), 'utf8').matchAll(/^Environment=(MALLOC_\w+)=(.*)$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name!, value!]));
}
