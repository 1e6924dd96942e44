/** Lets the default checks run on a machine without systemd. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from './program.ts';

/** Adds a `systemd-notify` that does nothing to the PATH, and a `systemctl` unless systemd runs. */
export function provideSystemctl(): void {
  const folder = temporaryFolder();
  if (!existsSync('/run/systemd/system')) installSystemctl(folder);
  writeFileSync(join(folder, 'systemd-notify'), '#!/bin/sh\n', { mode: 0o755 });
  process.env.PATH = `${folder}:${process.env.PATH}`;
}

/**
 * Writes a script into `folder` that prints what `systemctl` prints on a server with 300 units, 30 of them
 * running services. The list changes in about one run of five.
 */
function installSystemctl(folder: string): void {
  const kinds = [
    ['service', 'active', 'running'],
    ['service', 'active', 'exited'],
    ['service', 'inactive', 'dead'],
    ['service', 'inactive', 'dead'],
    ['device', 'active', 'plugged'],
    ['device', 'active', 'plugged'],
    ['mount', 'active', 'mounted'],
    ['socket', 'active', 'listening'],
    ['target', 'active', 'active'],
    ['timer', 'active', 'waiting'],
  ] as const;
  let list = '';
  for (let number = 0; number < 300; number++) {
    const [type, active, sub] = kinds[number % kinds.length]!;
    const id = `example-unit-number-${number}.${type}`;
    // systemctl pads all names to the longest, which is usually that of a device.
    list += `${id.padEnd(90)} loaded    ${active.padEnd(8)} ${sub.padEnd(9)} Description of the example unit ${number}\n`;
    const properties = `Id=${id} Type=simple LoadState=loaded ActiveState=${active} SubState=${sub} Result=success NRestarts=0
      Restart=on-failure RestartUSec=100ms ConditionResult=yes ConsistsOf= Wants=network-online.target NotifyAccess=none
      RuntimeMaxUSec=infinity ExecMainStatus=0 ExecMainStartTimestampMonotonic=5123456 ExecMainExitTimestampMonotonic=0
      ActiveExitTimestampMonotonic=0`;
    writeFileSync(join(folder, id), `${properties.replaceAll(/\s+/g, '\n')}\n\n`);
  }
  writeFileSync(join(folder, 'list-units'), list);
  writeFileSync(join(folder, 'sysinit.target'), 'Id=sysinit.target\nActiveState=active\n\n');
  const script = `#!/bin/sh
    case "$1 $$" in list-units*0) echo "run-$$.scope loaded active running A job";; esac
    cd "${folder}"
    [ "$1" = show ] || exec cat list-units
    shift 3
    exec cat "$@"\n`;
  writeFileSync(join(folder, 'systemctl'), script, { mode: 0o755 });
}
