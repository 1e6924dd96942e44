/** The examinations of `rollcall doctor` for the connection of a remote agent. */
import { type ExpectedError, isExpected } from '../../../proto/errors.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import { critical, passing, type Result, warning } from '../../../proto/schema/doctor-finding.ts';
import { durationText } from '../../../proto/time/duration.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { explainRefusal, setupOf } from '../../link/enrollment/advice.ts';
import { askToReadmit, type EnrollmentDialer } from '../../link/enrollment/connect-remote.ts';
import type { EndedConnection, LinkHistory } from '../../link/remote/link-history.ts';
import type { ServerLink } from '../../link/servers/server-link.ts';
import type { RunningAgent } from './cluster.ts';
import { readCredentials } from './enrollment.ts';

export interface RemoteAgent extends RunningAgent {
  readonly link: Pick<ServerLink, 'status'>;
  readonly history: Pick<LinkHistory, 'ended' | 'lastFailure'>;
}

const timeoutMs = 3_000;
/** It is below the time limit of an examination, so that the error names the step that had no answer. */
const dialMsMax = 20_000;
/** How many connections must end at the same age to count as a pattern. */
const sameAgeCountMin = 3;
/**
 * A pattern no longer counts when no connection has ended for this long, beyond the age at which the next one
 * would.
 */
const patternKeptMs = 10 * 60_000;

/** Examines the connection of a running agent. */
export async function examineLink(agent: RemoteAgent): Promise<Result[]> {
  const ends = examineEnds(agent.history.ended, agent.clock.nowMs());
  return [...(await examineCurrent(agent)), ...ends];
}

async function examineCurrent({
  rpc,
  link,
  history,
  syncError,
  serviceRefusal,
}: RemoteAgent): Promise<Result[]> {
  // A call on a silent connection would only wait for its timeout.
  if (link.status().used === null && history.lastFailure !== null) return [failureOf(history.lastFailure)];
  const status = await rpc.call('status', {}, { timeoutMs }).catch((error: unknown) => {
    if (!isExpected(error)) throw error;
    return history.lastFailure ?? error;
  });
  if (status instanceof Error) return [failureOf(status)];
  const { used } = link.status();
  const connected =
    used === null ? 'Connected to a server' : `Connected to the server ${used.name} at ${used.address}`;
  if (!status.leaderName)
    return [
      critical(
        `${connected}, which knows no leader, so changes of this host are not recorded now.`,
        'Run `rollcall doctor` on a server.',
      ),
    ];
  if (syncError !== '') return [critical(`The last update of the catalog failed: ${syncError}.`, '')];
  return [
    passing(`${connected}. The leader is ${status.leaderName}.`),
    ...(serviceRefusal === '' ? [] : [warning(serviceRefusal, '')]),
  ];
}

/**
 * Warns if connections keep ending at the same age, which shows a time limit in a proxy, a firewall or a NAT.
 */
export function examineEnds(ended: readonly EndedConnection[], nowMs: number): Result[] {
  const recent = ended.filter(({ ageMs, endedMs }) => nowMs - endedMs < ageMs + patternKeptMs);
  const groups = recent.map(({ ageMs, wasSilent }) =>
    // The end of a silent connection is known only to within one ping interval.
    ended.filter(
      (other) =>
        other.wasSilent === wasSilent &&
        Math.abs(other.ageMs - ageMs) <= Math.max(wasSilent ? 10_000 : 2_000, ageMs / 20),
    ),
  );
  const [same = []] = groups.sort((one, other) => other.length - one.length);
  if (same.length < sameAgeCountMin) return [];
  const ageMs = same.reduce((sum, each) => sum + each.ageMs, 0) / same.length;
  const how = same[0]!.wasSilent ? 'stopped answering' : 'were closed';
  return [
    warning(
      `${same.length} of the last ${ended.length} connections ${how} after about ${durationText(Math.round(ageMs / 1_000) * 1_000)}. The agent reconnects each time.`,
      'A proxy, a load balancer or a firewall on the way probably limits the time of a connection. Raise its limit for WebSockets.',
    ),
  ];
}

/**
 * Tries each of `remote.urls` with the files of an agent that is not running. Rejects if the files cannot be
 * read.
 */
export async function examineUrls(config: AgentConfig): Promise<Result[]> {
  const { urls, proxy } = config.remote!;
  const credentials = await readCredentials(config);
  const dialer = new (await import('../../../proto/remote/dialer.ts')).RemoteDialer(proxy);
  const results = await Promise.all(
    urls.map(async (url) => {
      let failure: Result | undefined;
      const dialEnrollment: EnrollmentDialer['dialEnrollment'] = (...given) =>
        dialer.dialEnrollment(...given).catch((error: unknown) => {
          if (isExpected(error)) failure = failureOf(error);
          throw error;
        });
      const answer = await askToReadmit({ dialEnrollment }, url, credentials, AbortSignal.timeout(dialMsMax));
      if (answer.outcome === 'enrolled') return passing(`The server at ${url} admits this host.`);
      if (answer.outcome === 'unavailable')
        return failure ?? critical(`The server at ${url} cannot answer: ${answer.message}.`, '');
      const { reason, advice } = explainRefusal(answer.outcome, setupOf(config));
      return critical(`The server at ${url} does not admit this host: ${reason}.`, sentence(advice));
    }),
  );
  // The agent needs only one of the URLs.
  if (!results.some(({ Status }) => Status === 'passing')) return results;
  return results.map((result) => (result.Status === 'critical' ? { ...result, Status: 'warning' } : result));
}

function failureOf(error: ExpectedError): Result {
  if (!(error instanceof RemoteDialError)) return critical(sentence(error.message), '');
  return critical(sentence(error.message.slice(0, -`; ${error.advice}`.length)), sentence(error.advice));
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`;
}
