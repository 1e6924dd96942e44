/** Runs a `tcp` check that has `send` or `expect`. */
import { formatAddress } from '../../proto/parse/address.ts';
import { bytesOfEscaped } from '../../proto/parse/byte-escapes.ts';
import { type Dialer, NetworkError, type NextPiece } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { quitCommands } from '../host/network/starttls.ts';
import { Answer, silenceUntilTimeout } from './answer.ts';
import { type CheckResult, passing, type RunContext } from './check-type.ts';
import { dialFailure, networkFailure } from './network-failure.ts';
import { orNullAfter } from './timeout.ts';

/** How long to wait for the rest of a line that matches only if it ends where it does now. */
const restOfLineMs = 1_000;
const closed = { text: 'the connection was closed without an answer', isTimeout: false } as const;
/** blackbox_exporter adds a line break to what it sends, so its users leave that out. */
const silenceInLine = {
  ...silenceUntilTimeout,
  text: `${silenceUntilTimeout.text} (send has no line break at its end)`,
};
const endCodes: ReadonlySet<string> = new Set(['ETIMEDOUT', 'ECONNRESET', 'EPIPE', 'EOF']);

export async function talkOverTcp(
  dialer: Dialer,
  clock: Pick<Clock, 'nowMs' | 'after'>,
  spec: SpecOf<'tcp'>,
  context: RunContext,
): Promise<CheckResult> {
  const { target, tls, ipVersion, expect } = spec;
  const send = spec.send === undefined ? undefined : bytesOfEscaped(spec.send);
  const title = `TCP connect ${formatAddress(target)}`;
  const answer = expect === undefined ? null : new Answer({ send, expect }, context);
  const startedAtMs = clock.nowMs();
  /** When the connection or the last piece arrived. Comparing and closing are no part of the response time. */
  let latencyMs: number | undefined;
  let error: NetworkError | undefined;
  const read = async (next: NextPiece) => {
    latencyMs = clock.nowMs() - startedAtMs;
    if (answer === null) return;
    for (let piece = await next(); piece !== null;) {
      latencyMs = clock.nowMs() - startedAtMs;
      answer.add(piece);
      if (answer.isFull) return;
      const isMatch = answer.isWorthComparing && (await answer.matches());
      if (isMatch && (await answer.matchesIfContinued())) return;
      piece = await (isMatch ? orNullAfter(clock, restOfLineMs, next()) : next());
    }
  };
  try {
    const request = { target, tls, ipVersion, send, timeoutMs: context.timeoutMs, signal: context.signal };
    await dialer.talk(request, async (next) => {
      await read(next);
      // Without QUIT, Postfix logs "lost connection after CONNECT", for which fail2ban can ban this host.
      return send === undefined && answer?.isWholeGreeting ? quitCommands.smtp : undefined;
    });
  } catch (thrown) {
    if (!(thrown instanceof NetworkError) || latencyMs === undefined) return dialFailure(thrown);
    error = thrown;
  }
  const failure = (cause: unknown) => networkFailure(cause, (message) => `${title}: ${message}`);
  if (answer === null) return passing(`${title}: Success`, { details: { latencyMs: latencyMs! } });
  // With TLS 1.3, a server rejects a client without a certificate only after the handshake.
  if (error !== undefined && !endCodes.has(error.code) && (answer.isEmpty || error.isLocal))
    return failure(error);
  try {
    const isMatch = (await answer.matches()) && (!answer.isFull || (await answer.matchesIfContinued()));
    if (isMatch) return answer.passed(title, latencyMs!);
  } catch (thrown) {
    return failure(thrown);
  }
  if (error?.code !== 'ETIMEDOUT') return answer.failed(title, closed);
  const lacksLineBreak = /^[ -~]+$/.test(send?.toString() ?? '');
  return answer.failed(title, lacksLineBreak ? silenceInLine : silenceUntilTimeout);
}
