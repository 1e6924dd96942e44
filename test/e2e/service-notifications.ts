/** Stands in for systemd, so that a test can wait for an agent as `systemctl start` does. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';

/** Returns the environment for one start of an agent, and a test of whether that agent is ready. */
export function serviceNotifications(folder: string) {
  const file = `${folder}/messages`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, '');
  writeFileSync(`${folder}/systemd-notify`, '#!/bin/sh\necho "$*" >>"$NOTIFY_SOCKET"\n', { mode: 0o755 });
  return {
    env: { PATH: `${folder}:${process.env.PATH}`, NOTIFY_SOCKET: file },
    isReady: () => readFileSync(file, 'utf8').includes('READY=1'),
  };
}
