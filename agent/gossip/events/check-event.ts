/**
 * Encodes a check's status change as the payload of a user event. The payload is plain JSON, so that Serf's
 * event handlers can read it too. It uses the keys of the event log and omits empty values. The check's
 * output is truncated to fit into a user event.
 */

import { isIntegerIn, isOneOf, isRecord, isStringOfLength } from '../../../proto/encoding/type-guards.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import { checkStatuses } from '../../../proto/schema/constants.ts';
import type { StatusCause } from '../../../proto/schema/status-transition.ts';
import { ownEventPrefix } from './user-events.ts';

export const checkEventName = `${ownEventPrefix}check`;

export interface CheckEvent {
  readonly node: string;
  readonly service: string;
  readonly serviceName: string;
  readonly check: string;
  readonly from: string;
  readonly to: string;
  readonly cause: StatusCause;
  readonly output: string;
  /** Time of the change, in Unix milliseconds. */
  readonly observedAtWallMs: number;
  /** Number of changes that the sending agent dropped since its previous event. */
  readonly omitted: number;
}

/**
 * Maximum size of the payload. A user event may have 512 bytes, of which its name and encoding take at
 * most 64.
 */
export const payloadBytesMax = 448;
/** Limit for each string of a received event. */
const textMax = 512;
const cutMark = '…';

const causes = ['check', 'ttl', 'stale', 'operator'] as const satisfies readonly StatusCause[];
/** The largest time value of a JavaScript `Date`. */
const timeMsMax = 8_640_000_000_000_000;

/**
 * Encodes the payload of a check event. Returns undefined if the names and ids alone do not fit into a user
 * event.
 */
export function encodeCheckEvent(event: CheckEvent): Uint8Array | undefined {
  const body = {
    Node: event.node,
    ...(event.service === '' ? {} : { Service: event.service, ServiceName: event.serviceName }),
    Check: event.check,
    From: event.from,
    To: event.to,
    Cause: event.cause,
    At: Math.round(event.observedAtWallMs),
    ...(event.omitted === 0 ? {} : { Omitted: event.omitted }),
  };
  const bytesMax = payloadBytesMax - jsonBytes({ ...body, Output: '' });
  if (bytesMax < 0) return undefined;
  const output = truncate(event.output, bytesMax);
  return Buffer.from(JSON.stringify(output === '' ? body : { ...body, Output: output }), 'utf8');
}

/**
 * Decodes the payload of a check event, ignoring unknown keys. Returns undefined if the payload is invalid.
 */
export function decodeCheckEvent(payload: Uint8Array): CheckEvent | undefined {
  const body = tryParseJson(payload);
  if (!isRecord(body)) return undefined;
  const { Node, Service = '', ServiceName = '', Check, From, To, Cause, At, Omitted = 0, Output = '' } = body;
  if (
    !isStringOfLength(Node, 1, textMax) ||
    !isStringOfLength(Service, 0, textMax) ||
    !isStringOfLength(ServiceName, 0, textMax) ||
    !isStringOfLength(Check, 1, textMax)
  )
    return undefined;
  if (!isOneOf(From, checkStatuses) || !isOneOf(To, checkStatuses) || !isOneOf(Cause, causes))
    return undefined;
  if (!isIntegerIn(At, 0, timeMsMax) || !isIntegerIn(Omitted, 0) || !isStringOfLength(Output, 0, textMax))
    return undefined;
  return {
    node: Node,
    service: Service,
    serviceName: ServiceName,
    check: Check,
    from: From,
    to: To,
    cause: Cause,
    output: Output,
    observedAtWallMs: At,
    omitted: Omitted,
  };
}

/**
 * Truncates the output so that it takes at most `bytesMax` bytes as a JSON string, not counting the quotes. A
 * truncated output ends with `…`.
 */
function truncate(output: string, bytesMax: number): string {
  if (output.length <= bytesMax && stringBytes(output) <= bytesMax) return output;
  let left = bytesMax - stringBytes(cutMark);
  let kept = '';
  for (const character of output) {
    left -= stringBytes(character);
    if (left < 0) break;
    kept += character;
  }
  return kept === '' ? '' : kept + cutMark;
}

/** Bytes of a JSON string without its quotes. */
function stringBytes(text: string): number {
  return jsonBytes(text) - 2;
}

function jsonBytes(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value), 'utf8');
}
