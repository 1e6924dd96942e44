/**
 * Calls `Check` of the gRPC health checking protocol (grpc.health.v1). SERVING is passing, the rest is
 * critical. The request and the response have one field each, so they need no protobuf library.
 */

import { formatAddress } from '../../proto/parse/address.ts';
import { percentDecoded } from '../../proto/parse/percent-decoded.ts';
import { type Http2Client, type Http2Response, NetworkError } from '../../proto/runtime/check-host.ts';
import type { CheckCauseKind } from '../../proto/schema/check-cause-kinds.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckResult, type CheckType, critical, passing } from './check-type.ts';
import { networkFailure, opaque } from './network-failure.ts';

const path = '/grpc.health.v1.Health/Check';
/** Maximum size of a response. A valid response has only seven bytes. */
const responseBytesMax = 65_536;
const frameHeaderBytes = 5;

/** Names of the gRPC status codes, indexed by code. */
const codeNames = (
  'OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ResourceExhausted ' +
  'FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss Unauthenticated'
).split(' ');

const servingStatuses = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'] as const;

export function grpcCheck(http2: Http2Client): CheckType<SpecOf<'grpc'>> {
  return {
    async run({ target, service, tls, ipVersion }, { timeoutMs, signal }) {
      const name = formatAddress(target) + (service === '' ? '' : `/${service}`);
      try {
        const response = await http2.post({
          target,
          tls,
          ipVersion,
          timeoutMs,
          signal,
          path,
          headers: {
            'content-type': 'application/grpc',
            te: 'trailers',
            'user-agent': 'Consul Health Check',
            'grpc-timeout': `${Math.ceil(timeoutMs)}m`,
          },
          body: encodeRequest(service),
          bodyBytesMax: responseBytesMax,
        });
        return { ...resultOf(response, name), hasAnswered: true };
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        return error.code === 'ETIMEDOUT'
          ? rpcError('DeadlineExceeded', error.message, 'no-answer')
          : opaque(
              networkFailure(error, (message) =>
                rpcErrorText(
                  'Unavailable',
                  `connection error: desc = "transport: Error while dialing ${message}"`,
                ),
              ),
            );
      }
    },
  };
}

function resultOf({ status, headers, trailers, body }: Http2Response, name: string): CheckResult {
  // Read the gRPC status from the trailers, or from the headers if the response has no body and therefore no
  // trailers.
  const code = trailers['grpc-status'] ?? headers['grpc-status'];
  if (status !== 200)
    return rpcError('Unavailable', `unexpected HTTP status code received from server: ${status}`);
  if (code === undefined) return rpcError('Internal', 'server closed the stream without sending trailers');
  if (code !== '0') {
    const message = trailers['grpc-message'] ?? headers['grpc-message'] ?? '';
    return rpcError(codeNames[Number(code)] ?? `Code(${code})`, percentDecoded(message));
  }
  const serving = decodeStatus(body);
  if (serving === 'SERVING') return passing(`gRPC check ${name}: success`);
  return critical(`gRPC check ${name}: ${serving ?? 'invalid response'}`, {
    resultCause: { kind: 'wrong-answer' },
  });
}

function rpcError(code: string, description: string, kind: CheckCauseKind = 'wrong-answer'): CheckResult {
  return critical(rpcErrorText(code, description), { resultCause: { kind, isOpaque: true } });
}

function rpcErrorText(code: string, description: string): string {
  return `rpc error: code = ${code} desc = ${description}`;
}

/** Encodes `HealthCheckRequest { string service = 1 }` as an uncompressed gRPC frame. */
function encodeRequest(service: string): Uint8Array {
  const text = Buffer.from(service);
  const message =
    text.length === 0 ? text : Buffer.concat([Buffer.from([0x0a, ...varint(text.length)]), text]);
  const header = Buffer.alloc(frameHeaderBytes);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}

/**
 * Decodes `HealthCheckResponse { ServingStatus status = 1 }` and returns the name of the status, or null if
 * the frame is not such a message. Protobuf omits the value 0, so an empty message means UNKNOWN.
 */
function decodeStatus(frame: Uint8Array): string | null {
  const bytes = Buffer.from(frame);
  if (bytes.length < frameHeaderBytes || bytes[0] !== 0) return null;
  const message = bytes.subarray(frameHeaderBytes);
  if (message.length !== bytes.readUInt32BE(1)) return null;
  if (message.length === 0) return servingStatuses[0];
  return message[0] === 0x08 ? (servingStatuses[message[1] ?? 0] ?? null) : null;
}
