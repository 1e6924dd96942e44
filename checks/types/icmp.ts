/**
 * Sends a ping every second until the first response, with the host's `ping` program: raw sockets need privileges that the
 * agent should not have.
 */
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { textOf } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import { type CheckType, critical } from './check-type.ts';
import { compareToThresholds, metric } from './thresholds.ts';

/** How long before the check's timeout `ping` is told to give up, so that it can still print its output. */
const marginMs = 500;

const notPermitted = /socket: (Operation not permitted|Permission denied)/;
const permissionAdvice =
  'ping may not open a socket: give the agent CAP_NET_RAW (docs/install.md, ICMP checks)';

export function icmpCheck(sandbox: Sandbox): CheckType<SpecOf<'icmp'>> {
  return {
    async run({ host, warningMs, criticalMs }, context) {
      const seconds = Math.max(1, Math.floor((context.timeoutMs - marginMs) / 1_000));
      // Unlike `-W`, `-w` sends another packet when one is lost.
      const args = ['ping', '-n', '-c', '1', '-w', String(seconds), host];
      const run = await sandbox.run({ args, cwd: '/', env: { LC_ALL: 'C' } }, context);
      if (!run.ok) return critical(`icmp checks need the host's ping program: ${run.reason}`);
      const pingOutput = textOf(run.result.output);
      const roundTrip = /time[=<]([\d.]+) ?ms/.exec(pingOutput)?.[1];
      if (notPermitted.test(pingOutput)) return critical(`ICMP ${host}: ${permissionAdvice}\n${pingOutput}`);
      if (run.result.exitCode !== 0 || roundTrip === undefined) {
        return critical(`ICMP ${host}: no response\n${pingOutput}`);
      }
      const thresholds = { warning: warningMs, critical: criticalMs };
      const rtt = { ...metric('rtt', Number(roundTrip), 'ms', thresholds), min: 0 };
      return compareToThresholds(rtt.value, thresholds, `ICMP ${host}: response after ${roundTrip} ms`, [
        rtt,
      ]);
    },
  };
}
