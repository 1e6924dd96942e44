import { existsSync } from 'node:fs';

/** Whether this process can read the /proc of Linux. False on macOS, and in a chroot without that folder. */
export const hasLinuxProc = process.platform === 'linux' && existsSync('/proc/self/stat');
