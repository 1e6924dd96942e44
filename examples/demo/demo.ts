/**
 * `npm run demo`: starts three servers and two client agents on this machine, and prints events until Ctrl-C.
 * With `--script` it kills processes by itself and checks the resulting events.
 */
import { agentNames, Fleet } from './fleet.ts';
import { restartLater, showEvents } from './interactive.ts';
import { runScript } from './script.ts';

const scripted = process.argv.includes('--script');
const unknown = process.argv.slice(2).find((argument) => argument !== '--script');
if (unknown !== undefined) {
  console.error(`demo: unknown argument ${unknown}; the only one is --script`);
  process.exit(2);
}

console.log('Starting three servers, two client agents and a small web shop on 127.0.0.1 …');
const fleet = await Fleet.create();
const interrupted = new Promise<'interrupted'>((resolve) => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => resolve('interrupted'));
});
const crashed = new Promise<never>((_, reject) => {
  fleet.onUnexpectedEnd = (ended, exitCode) => {
    // After a signal, the exit code is null or 0. Other codes are errors, such as a port in use.
    if (!scripted && !exitCode) return restartLater(fleet, ended);
    const lines = ended.lines.slice(-5).join('\n  ');
    reject(new Error(`${ended.name} exited unexpectedly (exit code ${exitCode}):\n  ${lines}`));
  };
});
// Avoid an unhandled rejection, because `crashed` may reject before the race below starts.
crashed.catch(() => {});

const started = performance.now();
try {
  await Promise.race([fleet.startService(), crashed]);
  for (const name of agentNames) fleet.startAgent(name);
  const end = await Promise.race([scripted ? runScript(fleet) : showEvents(fleet), interrupted, crashed]);
  if (end === 'interrupted' && scripted) process.exitCode = 130;
  if (end !== 'interrupted') {
    console.log(`all steps succeeded in ${((performance.now() - started) / 1000).toFixed(0)} s`);
  }
} catch (error) {
  console.error(`demo: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
} finally {
  await fleet.stop();
}
// Exit explicitly, because an interrupted script may still have timers that keep the process alive.
process.exit();
