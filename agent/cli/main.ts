#!/usr/bin/env node
/** The program `rollcall`. */
import '../no-debugger.ts';

// Node.js also exits if the command waits for something that can no longer happen. That must not look like a
// success.
process.exitCode = 1;
if (process.platform === 'win32') {
  console.error('rollcall does not run on Windows: it needs Linux or WSL 2.');
} else if (Number.parseInt(process.versions.node, 10) < 26) {
  // npm only warns of that, and the agent would fail much later.
  console.error(`rollcall needs Node.js 26 or newer, but ${process.execPath} is ${process.version}.`);
} else {
  if (process.argv[2] === 'agent') process.on('SIGHUP', keepReload);
  void loadMain(process.argv[2]).then(async ({ main }) => {
    // Set the exit code instead of calling `process.exit()`, which could cut off output that a slow pipe has
    // not read yet.
    process.exitCode = await main(process.argv.slice(2));
  });
}

function loadMain(command: string | undefined): Promise<{ main(argv: readonly string[]): Promise<number> }> {
  if (command === 'agent') return import('./agent-main.ts');
  return command === 'apply' || command === 'validate'
    ? import('./files-main.ts')
    : import('./command-main.ts');
}

/** SIGHUP would end an agent that is still starting. So the signal is repeated until the agent listens for it. */
function keepReload(): void {
  if (process.listenerCount('SIGHUP') === 1) setTimeout(() => process.emit('SIGHUP', 'SIGHUP'), 200).unref();
}
