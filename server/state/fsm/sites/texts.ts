/**
 * The sentences about the failure and the recovery of a site. They claim no more than the agents have
 * reported.
 */
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import { isCordoned } from '../../../../proto/schema/kubernetes-nodes.ts';
import { serversLinkSentence } from '../../../../proto/wording/failure-sentence.ts';
import type { ProblemRow } from '../problems/state.ts';
import type { Returns } from './state.ts';

const namesMax = 10;

function listOf(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  return `${names.slice(0, namesMax).join(', ')}${more}`;
}

function hostsText(count: number): string {
  return count === 1 ? '1 host' : `${count} hosts`;
}

/** `hosts` are those that should answer. `link` is the link with which the site has failed. */
export function siteFailureText(
  site: string,
  hosts: ReadonlyArray<{ readonly name: string }>,
  link: 'site' | 'servers',
): string {
  const names = listOf(hosts.map(({ name }) => name));
  const [lostContact, cause] =
    hosts.length === 1
      ? [`Site ${site} does not answer.`, `Its link or its host ${names} has failed.`]
      : [
          `None of the ${hosts.length} hosts of site ${site} answers: ${names}.`,
          'Its link or its power may have failed.',
        ];
  return `${lostContact} ${link === 'servers' ? serversLinkSentence : cause}`;
}

/** `hosts` are all hosts of the site that should run. At least one of them was shut down. */
export function siteShutdownText(
  site: string,
  hosts: ReadonlyArray<Pick<NodeRow, 'name' | 'state' | 'meta'>>,
): string {
  const stopped = hosts.flatMap(({ name, state }) => (state === 'left' ? name : []));
  const [was, has] = stopped.length === 1 ? ['was', 'has'] : ['were', 'have'];
  const how = hosts.some((host) => host.state === 'left' && isCordoned(host))
    ? 'stopped'
    : `${was} shut down`;
  const what = `${how} and ${has} not returned`;
  return stopped.length > 1 && stopped.length === hosts.length
    ? `All ${hosts.length} hosts of site ${site} ${what}: ${listOf(stopped)}.`
    : `No host of site ${site} is running. ${listOf(stopped)} ${what}.`;
}

/**
 * Says why a site was gone. One agent that kept running shows that the link was down. A power cut needs two
 * hosts, because one host can crash alone. `away` is the number of hosts that are not back yet. Returns '' if
 * nothing is known.
 */
export function siteRecoveryText(returns: Returns, away: number): string {
  const { keptRunning, lostPower, rebooted, killed, stopped, paused, unknown } = returns;
  const other = rebooted + killed + stopped + paused + unknown;
  const sentences: string[] = [];
  const crashed = `${hostsText(lostPower)} lost power or crashed`;
  if (keptRunning > 0)
    sentences.push(
      `The link was down: ${hostsText(keptRunning)} kept running${lostPower > 0 ? `, and ${crashed}` : ''}.`,
    );
  else if (lostPower > Math.max(1, other))
    sentences.push(`The site lost power: ${hostsText(lostPower)} have booted without a shutdown.`);
  else if (lostPower > 0) sentences.push(`${crashed}.`);
  if (rebooted > 0)
    sentences.push(
      `${hostsText(rebooted)} ${rebooted === 1 ? 'was' : 'were'} shut down or rebooted in order.`,
    );
  if (killed > 0) sentences.push(`On ${hostsText(killed)}, the agent crashed or was killed.`);
  if (stopped > 0) sentences.push(`On ${hostsText(stopped)}, the agent was stopped and started again.`);
  if (paused > 0) sentences.push(`On ${hostsText(paused)}, the agent was paused.`);
  if (unknown > 0 && keptRunning === 0)
    sentences.push(`It is not known why ${hostsText(unknown)} did not answer.`);
  if (away > 0) sentences.push(`${hostsText(away)} ${away === 1 ? 'is' : 'are'} not back yet.`);
  return sentences.join(' ');
}

/** Lists the checks that have failed after the event `offset` and have recovered. Returns '' if there are none. */
export function endedChecksText(problems: readonly ProblemRow[], offset: number): string {
  const checks = problems
    .filter(({ ended, severityOffset }) => ended?.status === 'passing' && severityOffset > offset)
    .map(({ subject }) => `${subject.node} (${subject.checkName})`)
    .sort();
  return checks.length === 0 ? '' : `Checks that failed and recovered meanwhile: ${listOf(checks)}.`;
}

/** Returns '' if there are no hosts. */
export function lostChangesText(hosts: readonly string[]): string {
  if (hosts.length === 0) return '';
  return `Changes of ${listOf(hosts)} were lost (event journal.lost), so checks may have failed that are not listed here.`;
}
