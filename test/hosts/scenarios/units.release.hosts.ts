/**
 * Causes the situations of `test/checks/units/story.ts` with a real systemd, and judges the answers of
 * systemctl. With ROLLCALL_RECORD=1, it saves the answers for `npm test`.
 */
import { writeFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { listArguments, parseUnitTable, showArguments } from '../../../checks/types/systemctl.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { Replay, recordingUrl, type Snapshot } from '../../checks/units/replay.ts';
import { steps, unitFiles } from '../../checks/units/story.ts';
import { Scenario } from '../scenario.ts';

const scenario = new Scenario('units');
const host = scenario.host('single', { interfaces: { eth0: '10.20.0.11' } });
const awaitState = 'await() { until [ "$(systemctl is-active "$1")" = "$2" ]; do sleep 0.1; done; }';
const lastShown = new Map<string, string>();

scenario.step('each situation of a unit gets the right status', async () => {
  for (const [name, text] of Object.entries(unitFiles))
    await host.write(`/etc/systemd/system/${name}`, `${text}\n`);
  const enabled = Object.keys(unitFiles).filter((name) => unitFiles[name]!.includes('[Install]'));
  await host.run(`systemctl enable ${enabled.join(' ')}`);

  const replay = new Replay();
  const snapshots: Snapshot[] = [];
  for (const { title, script, reboots, changes } of steps) {
    if (reboots) {
      await host.reboot();
      replay.restartAgent();
    }
    await host.run(`${awaitState}\n${script}`);
    snapshots.push(await takeSnapshot());
    expect.soft(await replay.changesAfter(snapshots.at(-1)!), title).toEqual(changes);
  }
  if (process.env.ROLLCALL_RECORD) await writeFile(recordingUrl, `${JSON.stringify(snapshots, null, 1)}\n`);
});

async function takeSnapshot(): Promise<Snapshot> {
  const systemctl = (args: readonly string[]) =>
    host.run(`systemctl '${args.join("' '")}'`, { user: 'admin' });
  const list = (await systemctl(listArguments)).replace(/ +/g, ' ');
  const listed = parseUnitTable(list).filter(
    ({ Id, LoadState }) => LoadState !== 'not-found' && !Id.endsWith('.slice'),
  );
  const names = [...new Set([...lastShown.keys(), ...listed.map(({ Id }) => Id)])];
  const texts = (await systemctl([...showArguments, ...names])).split('\n\n');
  const changed = names
    .map((name, index) => [name, texts[index]!] as const)
    .filter(([name, text]) => lastShown.get(name) !== text);
  for (const [name, text] of changed) lastShown.set(name, text);
  return { nowMs: Math.round(hostClock().nowMs()), list, shown: Object.fromEntries(changed) };
}
