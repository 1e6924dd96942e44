/**
 * `rollcall enroll` with a token that has the role `remote`. It also turns a client agent into a remote
 * agent, or moves a host to another site.
 */
import { X509Certificate } from 'node:crypto';
import { roleText } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { noService } from '../../../proto/parse/service-pattern.ts';
import { RemoteDialer } from '../../../proto/remote/dialer.ts';
import { remoteIn, servicesIn } from '../../../proto/rpc/tls.ts';
import { type EnrollmentPlan, gossipFlags, planEnrollment } from '../../config/enrollment-file.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { findRemoteCluster } from './ask-servers.ts';
import {
  type Attempt,
  type Enrollment,
  NotYet,
  obtainGrant,
  requireSameCluster,
  storeCertificate,
} from './attempt.ts';
import { chooseProxy, proxyText } from './choose-proxy.ts';
import { HostFiles } from './host-files.ts';
import { discoverAdvice, startAdvice, tokenAdvice } from './host-options.ts';
import { finishProfile } from './host-profile.ts';

export async function enrollRemote(
  { token, request, proxy: option, waitMs }: Enrollment,
  io: Io,
): Promise<void> {
  const { configDir, flags, profile } = request;
  const planWith = (more: { datacenter?: string }) =>
    planEnrollment({ ...request, flags: { ...flags, ...more }, remoteUrls: token.servers });
  const plan = await planWith({});
  const files = await HostFiles.open(configDir, plan.config.dataDir);
  const clusterId = await files.clusterId();
  await requireSameCluster(files, token);
  const configured = plan.config.remote?.proxy ?? null;
  const saved = await files.read(files.paths.proxy);
  const proxy = chooseProxy({ option, configured, env: io.env, saved }, token.servers);
  const cluster = await io
    .progress('Looking for a server', () => findRemoteCluster(token, new RemoteDialer(proxy), waitMs))
    .catch(explainNoServer);
  const attempt = { token, request, cluster, plan, files, clusterId, waitMs };
  const note = await io.progress('Enrolling this host', () =>
    files.locked(() => enroll(attempt, planWith, configured === null ? proxy : null)),
  );
  const access = await finishProfile(configDir, plan, profile, io);
  const hasChanged = files.hasChanged || access.hasChanged;
  const certificate = new X509Certificate((await files.read(files.paths.certificate))!);
  const role = roleText('remote', remoteIn(certificate).remote?.site);
  const { nodeName } = plan.config;
  const paragraphs = [
    hasChanged
      ? `${nodeName} is enrolled as a ${role}. Its configuration is ${configDir}/enrollment.yaml.\n`
      : `${nodeName} is already enrolled as a ${role}. Nothing was changed on this host.\n${note}`,
    ...access.paragraphs,
    `This host opens no port to the network. It connects to ${token.servers.join(' or ')}${proxy === null ? '' : `, through the proxy ${proxyText(proxy)}`}.\n`,
    ...(gossipFlags.some((name) => flags[name] !== undefined)
      ? [
          'A remote agent does not gossip and serves no DNS, so the options for their addresses and ports were ignored.\n',
        ]
      : []),
    ...(plan.exists && !plan.wasRemote ? [formerClientAdvice(nodeName, certificate)] : []),
    await startAdvice(files, hasChanged),
    discoverAdvice(files),
    await tokenAdvice(files, plan.config, token.role, io),
  ];
  await io.print(paragraphs.join('\n'));
}

/**
 * Enrolls the host and writes its files. `proxy` is the proxy to save. Returns a line that says what the
 * servers did, because a join token can fix the host's name without a change to its files.
 */
async function enroll(
  attempt: Attempt,
  planWith: (flags: { datacenter?: string }) => Promise<EnrollmentPlan>,
  proxy: string | null,
): Promise<string> {
  const { files } = attempt;
  const { paths } = files;
  const answer = await obtainGrant(attempt);
  if (answer.outcome === 'granted') throw new ExpectedError('PROTOCOL');
  const isGranted = answer.outcome === 'grantedRemote';
  const plan = isGranted ? await planWith({ datacenter: answer.datacenter }) : attempt.plan;
  if (isGranted) await storeCertificate(attempt, answer.certificate);
  if (proxy !== null) await files.write(paths.proxy, proxy);
  await files.writeConfiguration(plan.textWith({ join: undefined, hasProxy: proxy !== null }));
  // Remove files only now, because the earlier configuration refers to them.
  const unused = [
    paths.gossipKey,
    files.keyringPath,
    paths.servers,
    ...(proxy === null ? [paths.proxy] : []),
  ];
  for (const path of unused) await files.remove(path);
  return isGranted ? 'The servers have accepted the join token.\n' : answer.note;
}

function formerClientAdvice(node: string, { subjectAltName }: X509Certificate): string {
  const { services = noService } = servicesIn(subjectAltName);
  const allowed =
    services.join() === noService.join() ? 'no services' : `only these services: ${services.join(' ')}`;
  return `This host was a client agent, and keeps its node and its history. It may now register ${allowed}.
To change that, run \`rollcall allowed-services set ${node} SERVICE...\` on a server.
The gossip key was deleted here, but this host has known it. To make that key useless, run \`rollcall keyring rotate\` on a server.
`;
}

/** The error of each URL already says which step has failed, who has answered, and what to change. */
function explainNoServer(error: unknown): never {
  throw isExpected(error, 'NO_SERVERS') ? new NotYet(stripControlChars(error.message)) : error;
}
