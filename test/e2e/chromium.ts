import { type Browser, chromium } from 'playwright-core';
import { findProgram } from '../peers.ts';

/**
 * Starts Debian's Chromium, in which the names `mon.test` and `rollcall.example.com` lead to loopback. The
 * headless shell renders pages like the full browser, with a third less CPU time.
 */
export function launchChromium(
  timeoutMs: number,
  executablePath = findProgram('chromium-headless-shell')!,
): Promise<Browser> {
  return chromium.launch({
    executablePath,
    timeout: timeoutMs,
    // Containers often run as root and have little shared memory.
    args: [
      '--no-sandbox',
      '--disable-dev-shm-usage',
      '--disable-gpu',
      '--host-resolver-rules=MAP mon.test 127.0.0.1, MAP rollcall.example.com 127.0.0.1',
      '--no-proxy-server',
    ],
  });
}
