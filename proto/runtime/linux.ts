import { existsSync } from 'node:fs';

/** Whether this process can read the /proc of Linux. False on macOS, and in a chroot without that folder. */
export const hasLinuxProc = process.platform === 'linux' && existsSync('/proc/self/stat');

/** Root, the accounts of packages, and the range of systemd's `DynamicUser=`. */
export const isSystemUser = (uid: number) => uid < 1_000 || (uid >= 61_184 && uid <= 65_519);
