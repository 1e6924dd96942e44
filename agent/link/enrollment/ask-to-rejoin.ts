/**
 * Asks the servers for the current gossip keys and the list of servers, authenticated by this host's
 * certificate. If that fails, it explains why.
 */
import { setTimeout as pause } from 'node:timers/promises';
import {
  type Admission,
  type RejoinAnswer,
  type RejoinRequest,
  readMessage,
  sendMessage,
} from '../../../proto/enrollment/exchange.ts';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { timeText } from '../../../proto/time/iso-time.ts';
import { enrollAgain, type HostSetup, moveToNewCluster, otherNameAdvice } from './advice.ts';
import { clockDifferenceMsMax, pinnedCa, readGreeting, reasonOf, verifying, withServer } from './connect.ts';
import { type Credentials, nodeOf, validityOf } from './renewal.ts';

export interface EnrolledHost extends HostSetup, Credentials {
  readonly node: string;
  readonly datacenter: string;
  /** Id of the host's cluster; '' if the host has never reached a server. */
  readonly clusterId: string;
  /** This host's own RPC address. Only set on a running server. */
  readonly rpcAddress?: string | undefined;
  /** Version of the gossip keyring that this host has. Default: 0. */
  readonly keyringVersion?: number;
  /**
   * The addresses that only gossip has named. No advice is based on an unverified answer from there. Default:
   * none.
   */
  readonly onlyInGossip?: readonly string[];
  readonly secretHashes?: RejoinRequest['secretHashes'];
}

/**
 * The reasons for which a host may be unable to rejoin its cluster, by priority. If the servers give
 * different reasons, the earliest in this list is reported. `otherCluster` ranks low, because an old server
 * address may simply have been reused by another cluster.
 */
const causes = ['removed', 'clock', 'certificate', 'unavailable', 'otherCluster', 'unreachable'] as const;

/** Explains why no server has let this host rejoin the cluster. */
export interface Lockout {
  readonly outcome: 'lockedOut';
  readonly cause: (typeof causes)[number];
  /** What went wrong, in whole sentences. `advice` says how to fix it. */
  readonly message: string;
  readonly advice: string;
}

/** How long to wait for a server's answer before also asking the next server. */
const nextServerMs = 500;

/**
 * Whether the reason why the servers refuse this host lies with the host itself, so that it needs fixing even
 * while the agent is still connected.
 */
export function needsRepair({ cause }: Lockout): boolean {
  return cause === 'removed' || cause === 'clock' || cause === 'certificate';
}

/**
 * Asks the servers at these RPC addresses, in order, to let this host rejoin. It stops asking when a server
 * that has a leader answers with gossip keys at least as new as this host's. If several servers accept the
 * host, the answer with the newest keys wins. Never rejects.
 */
export async function askToRejoin(
  addresses: readonly string[],
  host: EnrolledHost,
  signal?: AbortSignal,
): Promise<Admission | Lockout> {
  const owner = nodeOf(host.cert);
  if (owner !== host.node) {
    const message = `This host is named ${host.node}, but has the certificate of ${owner}.`;
    return lockout('certificate', message, otherNameAdvice(owner, host));
  }
  const decided = new AbortController();
  const cancel = () => decided.abort();
  signal?.addEventListener('abort', cancel);
  const pending: Array<Promise<Admission | Lockout>> = [];
  for (const address of addresses) {
    if (decided.signal.aborted || signal?.aborted) break;
    const reply = ask(address, host, decided.signal).then((result) => {
      const { keyringVersion = 0 } = host;
      if (result.outcome === 'admitted' && result.hasLeader && result.keyringVersion >= keyringVersion)
        cancel();
      return result;
    });
    pending.push(reply);
    await Promise.race([reply, pause(nextServerMs, null, { ref: false })]);
  }
  const replies = await Promise.all(pending);
  signal?.removeEventListener('abort', cancel);
  const lockouts = replies.filter((reply) => reply.outcome === 'lockedOut');
  const [best] = replies
    .filter((reply) => reply.outcome === 'admitted')
    .sort((a, b) => b.keyringVersion - a.keyringVersion || Number(b.hasLeader) - Number(a.hasLeader));
  if (best !== undefined) return best;
  const [worst] = [...lockouts].sort((a, b) => causes.indexOf(a.cause) - causes.indexOf(b.cause));
  const silent = lockouts.filter(({ cause }) => cause === 'unreachable');
  // Also mention the servers that did not answer. This host's own servers may just be down, while one old
  // address was given to another cluster.
  if (worst?.cause === 'otherCluster' && silent.length > 0) {
    const message = `${worst.message} No answer came from ${silent.map((each) => each.message).join(', ')}.`;
    return { ...worst, message, advice: `If those servers still exist, start them. ${worst.advice}` };
  }
  if (worst !== undefined && worst.cause !== 'unreachable') return worst;
  return ownCertificateProblem(host) ?? noServerAnswers(lockouts, host);
}

async function ask(address: string, host: EnrolledHost, signal: AbortSignal): Promise<Admission | Lockout> {
  const options = { ...verifying(host), cert: host.cert, key: host.key, signal };
  try {
    return await withServer(address, options, async (stream, { nowWallMs }) => {
      sendMessage(stream, {
        rejoin: true,
        clusterId: host.clusterId,
        address: host.rpcAddress,
        secretHashes: host.secretHashes,
      } satisfies RejoinRequest);
      const answer = (await readMessage(stream)) as RejoinAnswer | undefined;
      if (answer?.outcome === 'admitted') return answer;
      return explainRefusal(answer, address, nowWallMs, host);
    });
  } catch (error) {
    const unreachable = lockout('unreachable', `${address} (${reasonOf(error)})`, '');
    if (isExpected(error) || host.onlyInGossip?.includes(address)) return unreachable;
    // The TLS handshake failed. Read the server's greeting without verification to find out why. The greeting
    // cannot be trusted, so it is only used for this explanation.
    const greeting = await readGreeting(address, signal).catch(() => null);
    if (greeting === null) return unreachable;
    if (pinnedCa(greeting.ca, fingerprintOf(host.ca)) === null) return otherCluster(address, host);
    if (greeting.datacenter !== host.datacenter) {
      const message = `The server at ${address} is in the datacenter ${greeting.datacenter}, and this host in ${host.datacenter}.`;
      return lockout(
        'certificate',
        message,
        `Set datacenter to ${greeting.datacenter}, and restart the agent.`,
      );
    }
    return clockProblem(address, greeting.nowWallMs) ?? unreachable;
  }
}

/**
 * Turns a server's refusal into an explanation with advice. Throws PROTOCOL for an answer that this version
 * does not know.
 */
function explainRefusal(
  answer: Exclude<RejoinAnswer, Admission> | undefined,
  address: string,
  serverWallMs: number,
  host: EnrolledHost,
): Lockout {
  const addAgain = `To add this host again, ${enrollAgain(host)}, then restart the agent.`;
  switch (answer?.outcome) {
    case 'removed':
      return lockout(
        'removed',
        `${host.node} was removed from the cluster, and its certificate is revoked.`,
        addAgain,
      );
    case 'notEnrolled': {
      const message = `The servers have no record of ${host.node}. They may have been restored from an older backup.`;
      return lockout('removed', message, addAgain);
    }
    case 'invalidCertificate':
      return (
        clockProblem(address, serverWallMs) ??
        ownCertificateProblem(host) ??
        lockout('certificate', `The server at ${address} refuses the certificate of this host.`, addAgain)
      );
    case 'otherCluster':
      return otherCluster(address, host);
    case 'unavailable': {
      const message = `The server at ${address} cannot confirm this host yet: ${answer.message}.`;
      return lockout('unavailable', message, 'Start a majority of the servers.');
    }
    default:
      throw new ExpectedError('PROTOCOL', 'the server runs another version of rollcall');
  }
}

function otherCluster(address: string, host: EnrolledHost): Lockout {
  const caution =
    'If that server was set up anew by mistake, repair it and not this one, which may have the last copy of the cluster: keep a copy of this data directory in any case. ';
  return lockout(
    'otherCluster',
    `The server at ${address} belongs to another cluster than this host.`,
    `${host.role === 'server' ? caution : ''}If the cluster was set up again, enroll this host again: ${moveToNewCluster(host)}.`,
  );
}

function noServerAnswers(lockouts: readonly Lockout[], host: EnrolledHost): Lockout {
  const tried = lockouts.map(({ message }) => message).join(', ') || 'this host knows no address of one';
  // Advise only clients to enroll again. Enrolling needs a join token, and nobody can create a token while
  // the servers have no quorum.
  const newAddresses = `If they have new addresses, put \`retry_join: [ADDRESS]\` into ${host.configDir}/servers.yaml and run \`rollcall reload\`.`;
  const replaced = ` If they were replaced, ${enrollAgain(host)}.`;
  return lockout(
    'unreachable',
    `No ${host.role === 'server' ? 'other ' : ''}server answers: ${tried}.`,
    `Start the servers, and open their RPC port for this host. ${newAddresses}${host.role === 'server' ? '' : replaced}`,
  );
}

function clockProblem(address: string, serverWallMs: number): Lockout | null {
  if (Math.abs(Date.now() - serverWallMs) < clockDifferenceMsMax) return null;
  return lockout(
    'clock',
    `The clock of this host says ${timeText(Date.now())}, and that of the server at ${address} says ${timeText(serverWallMs)}, so their certificates are not valid for each other.`,
    'Correct the wrong clock with `timedatectl set-ntp true`.',
  );
}

/**
 * Checks locally whether this host's certificate has expired or is not valid yet. Returns null if it is
 * valid.
 */
function ownCertificateProblem(host: EnrolledHost): Lockout | null {
  const { fromWallMs, untilWallMs } = validityOf(host.cert);
  const now = timeText(Date.now());
  if (Date.now() < fromWallMs) {
    const message = `The clock of this host says ${now}, but its certificate is valid only from ${timeText(fromWallMs)}.`;
    return lockout('clock', message, 'Correct the clock with `timedatectl set-ntp true`.');
  }
  if (Date.now() < untilWallMs) return null;
  const repair =
    host.role === 'server'
      ? 'restart the agent, which then signs a new certificate'
      : `${enrollAgain(host)}, then restart the agent`;
  const message = `The certificate of this host expired at ${timeText(untilWallMs)}, and its clock says ${now}.`;
  return lockout('certificate', message, `If the clock is right, ${repair}.`);
}

function lockout(cause: Lockout['cause'], message: string, advice: string): Lockout {
  return { outcome: 'lockedOut', cause, message, advice };
}
