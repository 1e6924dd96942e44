/**
 * The `RemoteNetwork` of simulated agents and servers. The real one, with WebSocket and TLS, is tested with
 * real sockets.
 */
import type { EnrollmentDialer } from '../../../agent/link/enrollment/connect-remote.ts';
import { dial } from '../../../proto/remote/dial.ts';
import { Names } from '../../../proto/remote/names.ts';
import type { RemoteNetwork } from '../../../proto/remote/network.ts';
import type { Purpose } from '../../../proto/remote/upgrade.ts';
import { type Caller, SimAttempt } from './attempt.ts';
import { read, readUpgrade, respond, send } from './opening.ts';
import type { Socket } from './socket.ts';

export function remoteNetwork(caller: Caller): RemoteNetwork & EnrollmentDialer {
  const { internet, owner, uplink, proxy, certificate } = caller;
  const clock = owner.process;
  const names = new Names(
    async (name) => [{ address: await internet.lookUp(name, uplink), family: 4 }],
    clock,
  );
  const open = async (url: string, purpose: Purpose, signal?: AbortSignal) => {
    if (uplink !== null) uplink.dials += 1;
    const start = (address?: string) => new SimAttempt(caller, { url, purpose, address, names });
    const stream = await dial({ clock, names, hasProxy: proxy !== null, start }, url, signal);
    uplink?.connectedProcesses.set(owner.host, owner.host.starts);
    return stream;
  };
  return {
    dial: (url, signal) => open(url, 'rpc', signal),
    dialEnrollment: (url, _credentials, signal) => open(url, 'enroll', signal),
    async listen(at, { onStream, onEnrollment }) {
      const accept = async (socket: Socket) => {
        const { purpose } = await readUpgrade(socket);
        respond(socket, 101);
        await read(socket);
        send(socket, { step: 'certificate', certificate: certificate() });
        socket.peerCertificate = (await read<'certificate'>(socket)).certificate;
        return purpose === 'rpc' ? onStream : onEnrollment;
      };
      const close = internet.listen(
        owner,
        (socket) =>
          void accept(socket).then(
            (take) => take(socket),
            () => {},
          ),
      );
      return { address: at, close: async () => close() };
    },
  };
}
