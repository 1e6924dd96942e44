/**
 * The real `RemoteNetwork`. It loads its code on first use, so that other agents and servers never load `ws`.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { RemoteNetwork } from '../../../proto/remote/network.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { EnrollmentDialer } from '../../link/enrollment/connect-remote.ts';
import type { TlsReloader } from './tls-reloader.ts';

/** `config` must be that of an enrolled host before the network is used. */
export function realRemoteNetwork(
  config: AgentConfig,
  tls: Pick<TlsReloader, 'material'>,
): RemoteNetwork & EnrollmentDialer {
  const dialer = lazyImport(async () => {
    const { RemoteDialer } = await import('../../../proto/remote/dialer.ts');
    return new RemoteDialer(config.remote?.proxy ?? null);
  });
  return {
    dial: async (url, signal) => (await dialer()).dial(url, tls.material!, signal),
    dialEnrollment: async (...given) => (await dialer()).dialEnrollment(...given),
    async listen(at, events) {
      const { ca, caKey } = await (await import('./authority.ts')).loadAuthority(config);
      const { issuePortCertificates } = await import('../../link/enrollment/x509.ts');
      const { listenRemote } = await import('../../../proto/remote/port.ts');
      const authority = { cert: new X509Certificate(ca), key: createPrivateKey(caKey) };
      return listenRemote(at, { ca, ...(await issuePortCertificates(authority)) }, events);
    },
  };
}
