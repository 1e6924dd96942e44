/** Requests the heartbeat URL, which tells an external service that the cluster is working. */
import { messageOf } from '../../../../proto/errors.ts';
import { connectionReason } from './common/connection-reason.ts';
import { type ReceiverHost, receiverContext } from './host.ts';

const timeoutMs = 10_000;
const redirectsMax = 3;

/**
 * Sends a GET request and follows redirects. Rejects if the answer is not 2xx, with a message that has no
 * secrets.
 */
export async function ping(url: string, host: ReceiverHost): Promise<void> {
  const { redact } = receiverContext({ url }, host);
  const status = await finalStatus(url, host, redirectsMax).catch((error) => {
    // No code is passed, because the hints name settings that only receivers have.
    throw new Error(connectionReason('', redact(messageOf(error))));
  });
  if (status < 200 || status > 299) throw new Error(`HTTP ${status}`);
}

async function finalStatus(url: string, host: ReceiverHost, redirectsLeft: number): Promise<number> {
  const { status, headers } = await host.request({ method: 'GET', url, headers: {}, body: '', timeoutMs });
  const { location } = headers;
  if (status < 300 || status > 399 || location === undefined || !URL.canParse(location, url)) return status;
  if (redirectsLeft === 0) throw new Error(`stopped after ${redirectsMax} redirects`);
  const { protocol, href } = new URL(location, url);
  return /^https?:$/.test(protocol) ? finalStatus(href, host, redirectsLeft - 1) : status;
}
