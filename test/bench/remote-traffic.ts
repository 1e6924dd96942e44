/**
 * Measures what an idle remote agent sends and receives on its network interface, with the default settings
 * and the checks of the package. The agent is behind NAT, and connects with HTTPS. This needs Linux, root,
 * nftables and Python.
 *
 *     npm run build && node --import ./test/strip-types.js test/bench/remote-traffic.ts [minutes = 30]
 *
 * Some calls happen only every 5 to 10 minutes, so a shorter run shows little more than the pings.
 * On two busy CPUs (2026-12-30, Node 24, two minutes): 3.3 MB a day.
 */
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { root } from '../docs/documents.ts';
import {
  isInNewNamespaces,
  prepareNamespaces,
  requireNamespaces,
  spawnInNamespaces,
} from '../network/namespaces.ts';
import { Installation, publicName } from '../network/remote/installation.ts';

const megabytesAtMost = 5;
/** The first results of the checks, and the first comparisons with the catalog, are over by then. */
const settleMs = 70_000;

async function megabytesPerDay(minutes: number): Promise<number> {
  const installation = new Installation('/run');
  installation.resolveTo('s1');
  await installation.startServers(1, `https://${publicName}:8443`);
  const nat = await installation.addNat('idle');
  await installation.enroll('idle');
  copyFileSync(`${root}agent/package/etc/checks.yaml`, '/run/idle/etc/checks.yaml');
  await installation.startRemote('idle', '60s');
  await pause(settleMs);
  const before = nat.bytes();
  await pause(minutes * 60_000);
  const bytes = nat.bytes() - before;
  // An agent without a connection would also have little traffic.
  await installation.expectConnected('idle');
  return (bytes * (24 * 60)) / minutes / 1e6;
}

if (isInNewNamespaces()) {
  prepareNamespaces();
  const megabytes = await megabytesPerDay(Number(process.argv[2] ?? 30));
  console.log(`an idle remote agent: ${megabytes.toFixed(2)} MB a day (at most ${megabytesAtMost})`);
  process.exit(megabytes <= megabytesAtMost ? 0 : 1);
} else {
  requireNamespaces();
  const child = spawnInNamespaces([...process.execArgv, ...process.argv.slice(1)]);
  child.stdout.pipe(process.stdout);
  child.stderr.pipe(process.stderr);
  [process.exitCode] = await once(child, 'close');
}
