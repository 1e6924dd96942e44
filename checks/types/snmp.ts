/** Reads one value of a device with SNMP, and compares it to the expected values and the limits. */

import { formatAddress } from '../../proto/parse/address.ts';
import { type Dialer, NetworkError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { truncateOutput } from '../output-buffer.ts';
import { type Reading, read } from '../snmp/read.ts';
import { openSession } from '../snmp/session.ts';
import type { ResultStatus } from '../status-machine.ts';
import { type CheckResult, type CheckType, critical, passing, withCause } from './check-type.ts';
import { networkFailure } from './network-failure.ts';
import { metric, predicting } from './thresholds.ts';

type Spec = SpecOf<'snmp'>;

/**
 * The previous reading of an SNMP check and its status. The next run needs the reading to compute a rate, and
 * repeats the status if the new value allows no decision.
 */
interface Sample {
  readonly reading: Reading;
  readonly atMs: number;
  readonly status: ResultStatus;
}

export function snmpCheck(dialer: Dialer, clock: Pick<Clock, 'nowMs'>): CheckType<Spec> {
  const samples = new WeakMap<Spec, Sample>();
  return {
    async run(spec, { timeoutMs, signal, outputBytesMax }) {
      const { target, credentials, ipVersion } = spec;
      let wasAsked = false;
      let result: CheckResult;
      try {
        const reading = await dialer.exchangeDatagrams({ target, ipVersion, timeoutMs, signal }, (socket) => {
          wasAsked = true;
          // Return a device's error instead of throwing it. The device has answered, so the dialer should not
          // try its other addresses.
          return read(openSession(socket, credentials, timeoutMs), spec).catch((error) => {
            if (error instanceof NetworkError && error.code !== 'ETIMEDOUT') return error;
            throw error;
          });
        });
        if (reading instanceof NetworkError) throw reading;
        const atMs = clock.nowMs();
        result = withCause(resultOf(spec, reading, atMs, samples.get(spec)), { kind: 'poor-answer' });
        samples.set(spec, { reading, atMs, status: result.status });
        result = { ...result, output: result.output + otherRowsText(reading), hasAnswered: true };
      } catch (error) {
        const isSilent = wasAsked && error instanceof NetworkError && error.code === 'ETIMEDOUT';
        result = networkFailure(error, (message) => (isSilent ? noResponse(spec) : message));
        // A device with a wrong password or without an SNMP agent may do its work all the same.
        if (!isSilent) result = withCause(result, { kind: 'poor-answer' });
      }
      const output = truncateOutput(`SNMP ${formatAddress(target)}: ${result.output}`, outputBytesMax);
      return { ...result, output };
    },
  };
}

/**
 * Builds the output for a device that did not respond. It lists the possible causes, because devices silently
 * ignore requests that they cannot decrypt or are not allowed to answer.
 */
function noResponse({ credentials }: Spec): string {
  const causes = ['the device is down', 'it does not answer this host'];
  if ('community' in credentials) causes.push('snmp_community is wrong');
  else if (credentials.privPassword !== '') causes.push('snmp_priv_password or snmp_priv_protocol is wrong');
  return `no response: ${causes.join(', or ')}`;
}

/** Tells the user that `snmp_row` matches several rows, because the others may be in another state. */
function otherRowsText({ row }: Reading): string {
  if (row === null || row.otherIndexes.length === 0) return '';
  const shown = row.otherIndexes.slice(0, 5).join(', ') + (row.otherIndexes.length > 5 ? ', …' : '');
  return `; more rows match and are not checked (index ${shown}): choose one with snmp_row.and`;
}

/**
 * The columns of the Printer MIB (RFC 3805) with the level of a paper tray, an output bin or a supply such as
 * toner. Negative values in them are codes, not amounts.
 */
const printerLevel = /^1\.3\.6\.1\.2\.1\.43\.(?:8\.2\.1\.10|9\.2\.1\.5|11\.1\.1\.9)\./;

/**
 * Returns the check result if a printer reports a special code, such as -2 for "unknown", as the level or the
 * capacity of a supply. Returns null for ordinary amounts.
 */
function printerResult(
  spec: Spec,
  { value, total }: Reading,
  is: string,
  last: Sample | undefined,
): CheckResult | null {
  if (value.number === -1) return passing(`${is}: the printer has no limit for it`);
  if (value.number === -3) return passing(`${is}: some remains`);
  const hasNoCapacity = total?.number === -1 || total?.number === -2;
  if (value.number === 0 && hasNoCapacity) return compare(spec, 0, '%', `${is}: nothing remains`);
  if (value.number !== -2 && !hasNoCapacity) return null;
  const output = `${is}: the printer does not know the ${value.number === -2 ? 'level' : 'capacity'}`;
  // Without an earlier reading, the result is inconclusive. Otherwise repeat the status of the earlier
  // reading. Some printers never know the level, so if the result were always inconclusive, the check would
  // stay critical for ever after the printer was once unreachable.
  if (last === undefined) return passing(output, { isInconclusive: true });
  return {
    status: last.status,
    output: last.status === 'passing' ? output : `${output}, so the status stays`,
  };
}

function resultOf(spec: Spec, reading: Reading, atMs: number, last: Sample | undefined): CheckResult {
  const { expect, limits, isRate } = spec;
  const { oid, row, value, total } = reading;
  const subject = row === null ? oid : `${oid} (${row.name})`;
  const is = `${subject} is ${value.number === null ? `"${value.text}"` : value.text}`;
  const isExpected = (each: string | number) => each === value.text || each === value.number;
  if (expect.length > 0 && !expect.some(isExpected))
    return critical(`${is}, expected ${expect.join(' or ')}`);
  if (value.number === null) {
    const needsNumber = isRate || total !== null || (limits.warning ?? limits.critical) !== null;
    return needsNumber ? critical(`${is}, expected a number`) : passing(is);
  }
  const ofPrinter = printerLevel.test(oid) ? printerResult(spec, reading, is, last) : null;
  if (ofPrinter !== null) return ofPrinter;
  if (total !== null) {
    const hasOtherUnit = value.unit !== undefined && total.unit !== undefined && value.unit !== total.unit;
    if (total.number === null || total.number <= 0 || value.number < 0 || hasOtherUnit) {
      return critical(`${is} of ${total.text}, which is not a percentage`);
    }
    const percent = (100 * value.number) / total.number;
    return compare(spec, percent, '%', `${is} of ${total.text}: ${rounded(percent)} %`);
  }
  if (!isRate) return compare(spec, value.number, '', is);
  const rate = last === undefined ? null : rateOf(last, reading, atMs);
  if (rate !== null) return compare(spec, rate, '/s', `${subject} rises by ${rounded(rate)} per second`);
  if (last === undefined)
    return passing(`${is}; the rate is known after the next run`, { isInconclusive: true });
  return {
    status: last.status,
    output: `${is}; the counter began again, so the status stays until the next run`,
  };
}

/**
 * Returns the counter's increase per second between two readings. Returns null if the readings cannot be
 * compared, because the counter has wrapped, the device has restarted, the row has moved, or the unit has
 * changed.
 */
function rateOf({ reading: before, atMs: beforeMs }: Sample, now: Reading, nowMs: number): number | null {
  const hasRestarted = before.uptime !== null && now.uptime !== null && now.uptime < before.uptime;
  if (hasRestarted || before.oid !== now.oid || before.value.number === null) return null;
  const [from, to] = [before.value, now.value];
  if (from.unit !== to.unit) return null;
  // Subtract integers as BigInt, because a JavaScript number cannot hold all digits of a Counter64.
  const increase = /^\d+ \d+$/.test(`${from.text} ${to.text}`)
    ? Number(BigInt(to.text) - BigInt(from.text))
    : to.number! - from.number!;
  return increase < 0 || nowMs <= beforeMs ? null : (1_000 * increase) / (nowMs - beforeMs);
}

function compare({ limits, worse }: Spec, value: number, unit: string, output: string): CheckResult {
  const measured = metric('value', value, unit, limits);
  // Write the thresholds in Nagios range syntax, in which `10:` means that values below 10 are bad.
  const range = (limit: string) => (worse === 'lower' && limit !== '' ? `${limit}:` : limit);
  const metrics = [{ ...measured, warning: range(measured.warning), critical: range(measured.critical) }];
  for (const status of ['critical', 'warning'] as const) {
    const limit = limits[status];
    if (limit === null || (worse === 'lower' ? value > limit : value < limit)) continue;
    const side = worse === 'lower' ? 'less' : 'more';
    return predicting({ status, output: `${output} (${status}: ${limit} or ${side})`, metrics });
  }
  return passing(output, { metrics });
}

function rounded(value: number): number {
  return Math.abs(value) < 1 ? Number(value.toPrecision(2)) : Number(value.toFixed(1));
}
