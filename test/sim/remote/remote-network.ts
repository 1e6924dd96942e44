/** The `RemoteNetwork` of simulated agents and servers. The real one, with WebSocket and TLS, is tested with real sockets. */
import { type DialStep, RemoteDialError, type RemoteNetwork } from '../../../proto/remote/network.ts';
import type { PeerCertificate } from '../../../proto/rpc/byte-stream.ts';
import type { Internet } from './internet.ts';
import { read, readUpgrade, send } from './opening.ts';
import type { Owner, Socket } from './socket.ts';
import type { Uplink } from './uplink.ts';

export interface RemoteNetworkOptions {
  readonly internet: Internet;
  readonly owner: Owner;
  /** Null in the data center. */
  readonly uplink: Uplink | null;
  /** What the other end learns about this host from the inner TLS handshake. */
  readonly certificate: PeerCertificate | null;
}

/** As in the real dialer. */
const dialTimeoutMs = 30_000;

export function remoteNetwork(options: RemoteNetworkOptions): RemoteNetwork {
  const { internet, owner, certificate } = options;
  return {
    dial: (url, signal) => dial(options, url, signal),
    async listen(at, { onStream }) {
      const accept = async (socket: Socket) => {
        await readUpgrade(socket);
        send(socket, { step: 'response', status: 101 });
        await read(socket);
        send(socket, { step: 'certificate', certificate });
        socket.peerCertificate = (await read<'certificate'>(socket)).certificate;
        return socket;
      };
      const close = internet.listen(owner, (socket) => void accept(socket).then(onStream, () => {}));
      return { address: at, close: async () => close() };
    },
  };
}

function dial(options: RemoteNetworkOptions, url: string, signal?: AbortSignal): Promise<Socket> {
  const { internet, owner, uplink, certificate } = options;
  let socket: Socket | undefined;
  let step: DialStep = 'dns';
  let status = 101;
  let hasFailed = false;
  const open = async () => {
    const address = uplink?.hasDns === false ? undefined : internet.names.get(new URL(url).hostname);
    if (address === undefined) throw new Error('getaddrinfo EAI_AGAIN');
    step = 'tcp';
    socket = await internet.connect(owner, uplink, address, signal);
    if (hasFailed) socket.destroy();
    step = 'https';
    send(socket, { step: 'hello' });
    await read(socket);
    step = 'websocket';
    send(socket, { step: 'upgrade' });
    ({ status } = await read<'response'>(socket));
    if (status !== 101) throw new Error(`HTTP ${status}`);
    step = 'tls';
    send(socket, { step: 'hello' });
    socket.peerCertificate = (await read<'certificate'>(socket)).certificate;
    send(socket, { step: 'certificate', certificate });
    return socket;
  };
  if (uplink !== null) uplink.dials += 1;
  return new Promise((resolve, reject) => {
    const settle = () => {
      timeout.cancel();
      signal?.removeEventListener('abort', abort);
    };
    const fail = ({ message: detail }: Error) => {
      settle();
      hasFailed = true;
      socket?.destroy();
      const answeredBy = status === 101 ? null : 'a proxy';
      const failure = {
        step,
        answeredBy,
        detail,
        advice: 'repair the network',
        isRetryableAtOnce: status === 502,
      };
      reject(new RemoteDialError(url, failure));
    };
    const abort = () => fail(new Error('no answer'));
    const timeout = owner.process.after(dialTimeoutMs, abort);
    signal?.addEventListener('abort', abort, { once: true });
    open().then((opened) => {
      settle();
      resolve(opened);
    }, fail);
  });
}
