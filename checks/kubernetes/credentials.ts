/** Where the API server of a cluster is, and how the agent identifies itself there. */

import { formatAddress } from '../../proto/parse/address.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import { defaultTls } from '../host/network/http-connect.ts';
import type { InlineTlsSettings } from '../host/network/tls-context.ts';
import { readTextFile } from '../host/path-access.ts';

export interface Credentials {
  readonly server: URL;
  readonly proxy: URL | null;
  readonly tls: InlineTlsSettings;
  /** The bearer token, or '' if there is none. */
  readonly token: string;
}

const serviceAccountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Returns the credentials that Kubernetes gives to a pod. Rejects outside a pod, or if it has no token. */
export async function serviceAccountCredentials(
  { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port }: NodeJS.ProcessEnv,
  signal: LightAbortSignal,
): Promise<Credentials> {
  if (!host) throw new Error('the agent does not run in a pod, so it needs `kubeconfig: FILE`');
  return {
    server: new URL(`https://${formatAddress({ host, port: Number(port || 443) })}`),
    // A proxy in the environment leads out of the cluster, and cannot reach this address.
    proxy: null,
    tls: { ...defaultTls, caFile: `${serviceAccountFolder}/ca.crt` },
    token: (await readTextFile(`${serviceAccountFolder}/token`, signal)).trim(),
  };
}
