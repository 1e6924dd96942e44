/**
 * Sends a ping every second until the first response, with the host's `ping` program: raw sockets need
 * privileges that the agent should not have.
 */
import { isIP } from 'node:net';
import type { Clock, Timer } from '../../proto/runtime/host.ts';
import type { IpVersion, SpecOf } from '../../proto/schema/definitions.ts';
import { hostLimits } from '../../proto/schema/host-limits.ts';
import { networkError } from '../host/network/network-error.ts';
import { textOf } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import {
  type CheckResult,
  type CheckType,
  cannotCheck,
  critical,
  type RunContext,
  withCause,
} from './check-type.ts';
import { networkFailure } from './network-failure.ts';
import { compareToThresholds, metric } from './thresholds.ts';

/** The line of a response, with the round-trip time in milliseconds. */
const response = /time[=<]([\d.]+) ?ms(?!.*BAD CHECKSUM)/;
/** Enough output to hold the line of a response, however little output the check keeps. */
const outputBytesMin = 1_024;
/** Allows for several ICMP errors per packet, because iputils counts each error toward the limit of `-c`. */
const countPerSecond = 10;
/**
 * A ping that has waited for this share of its timeout gives up its slot, so that devices that are down do not
 * delay the others. With 50 slots, at most 500 pings wait at the same time.
 */
const shareInSlot = 0.1;

interface PingOutcome {
  readonly output: string;
  readonly timedOut: boolean;
}

/**
 * Lets another service ping `host` until the output matches or the time is over. Resolves with null if that
 * service is not available.
 */
export type PingService = (
  host: string,
  stopAtOutput: RegExp,
  context: Pick<RunContext, 'timeoutMs' | 'outputBytesMax' | 'signal'>,
  onStart?: () => void,
) => Promise<PingOutcome | null>;

/** Resolves a name as the network clients do. Rejects if it has no address, or none of that version. */
export type AddressesOf = (
  host: string,
  limits: Pick<RunContext, 'timeoutMs' | 'signal'>,
  version?: IpVersion,
) => Promise<string[]>;

/**
 * Whether the output of ping, or the error code of its start, says that this process may not ping. The start
 * fails with EPERM if the file of ping has a capability that the service lacks.
 */
export function isPingForbidden(text: string): boolean {
  return /^EPERM$|socket: (Operation not permitted|Permission denied)|are you root|Lacking privilege/.test(
    text,
  );
}

export function icmpCheck(
  sandbox: Sandbox,
  clock: Clock,
  service?: PingService,
  addressesOf?: AddressesOf,
): CheckType<SpecOf<'icmp'>> {
  return {
    async run(spec, context) {
      let address = spec.host;
      // The ping service takes no option such as `-6`, so the address has to say which version to use.
      if (spec.ipVersion !== undefined && isIP(address) === 0) {
        if (addressesOf === undefined) return notPinged(`ICMP ${spec.host}: this host cannot resolve names`);
        try {
          address = (await addressesOf(spec.host, context, spec.ipVersion))[0]!;
        } catch (error) {
          return networkFailure(
            networkError(error, 'icmp', spec.host),
            (message) => `ICMP ${spec.host}: ${message.replace(/^dial icmp: /, '')}`,
          );
        }
      }
      let timer: Timer | undefined;
      const onWaiting = (isWaiting: boolean) => {
        timer?.cancel();
        if (isWaiting) timer = clock.after(shareInSlot * context.timeoutMs, () => context.freeSlot?.());
      };
      return runPing(spec, address, context, { sandbox, service, onWaiting }).finally(() => onWaiting(false));
    },
  };
}

async function runPing(
  { host, warningMs, criticalMs }: SpecOf<'icmp'>,
  address: string,
  context: RunContext,
  {
    sandbox,
    service,
    onWaiting,
  }: { sandbox: Sandbox; service: PingService | undefined; onWaiting(isWaiting: boolean): void },
): Promise<CheckResult> {
  // With `-w` or `-c 1`, iputils ends at the first ICMP error, even a redirect that is followed by the
  // response. So the agent stops ping. The count only ends a ping whose agent was killed.
  const count = countPerSecond * Math.ceil(context.timeoutMs / 1_000);
  // The `ping` of macOS takes an IPv6 address for an unknown name.
  const program = process.platform === 'darwin' && address.includes(':') ? 'ping6' : 'ping';
  const args = [program, '-n', '-c', String(count), address];
  const limits = { ...context, outputBytesMax: Math.max(context.outputBytesMax, outputBytesMin) };
  onWaiting(true);
  const run = await sandbox.run(
    { args, cwd: '/', env: { LC_ALL: 'C' }, isSystemTool: true, stopAtOutput: response },
    limits,
  );
  // A ping keeps its slot until the service has started it, so that systemd gets no more than it can start.
  onWaiting(false);
  if (!run.ok) return cannotCheck(`icmp checks need the host's ping program: ${run.reason}`);
  const { startError, output, timedOut, durationMs } = run.result;
  const own = { output: startError ?? textOf(output), timedOut };
  const timeoutMs = Math.max(1, context.timeoutMs - durationMs);
  const ping = isPingForbidden(own.output)
    ? await service?.(address, response, { ...limits, timeoutMs }, () => onWaiting(true))
    : own;
  if (!ping) return notPinged(`ICMP ${host}: ${hostLimits.ping_socket}\n${own.output}`);
  const roundTrip = response.exec(ping.output)?.[1];
  if (roundTrip === undefined) {
    // The statistics would change the output with each run.
    if (hasTried(ping))
      return critical(`ICMP ${host}: no response\n${ping.output.split('\n--- ')[0]}`, {
        resultCause: { kind: unknownName.test(ping.output) ? 'lookup-failed' : 'no-answer' },
      });
    return notPinged(`ICMP ${host}: this host could not send a ping\n${ping.output}`);
  }
  const thresholds = { warning: warningMs, critical: criticalMs };
  const rtt = { ...metric('rtt', Number(roundTrip), 'ms', thresholds), min: 0 };
  const result = compareToThresholds(rtt.value, thresholds, `ICMP ${host}: response after ${roundTrip} ms`, [
    rtt,
  ]);
  return withCause(result, { kind: 'poor-answer' });
}

function notPinged(output: string): CheckResult {
  return withCause(cannotCheck(output), { kind: 'connection-failed' });
}

/** What the ping programs of iputils, BusyBox and GNU print for a host name that has no address. */
const unknownName = /not known|name resolution|No address associated|bad address|unknown host/i;
/**
 * What ping prints when the kernel of this host does not send the packet, for example because of a firewall
 * rule.
 */
const notSent = /send(?:msg|to): (?:Operation not permitted|Network (?:is )?unreachable|No buffer space)/;

/**
 * Whether ping really tried to reach the other host, so that a missing response is a failure of that host.
 * False if ping gave up before it sent anything, for example with "connect: Network is unreachable" on a host
 * without IPv6. In that case ping ends by itself, and prints no statistics.
 */
function hasTried({ timedOut, output }: PingOutcome): boolean {
  return !notSent.test(output) && (timedOut || output.includes(' transmitted') || unknownName.test(output));
}
