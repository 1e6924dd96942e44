/** The sentences about the failure and the recovery of a site. They claim no more than the agents have reported. */
import type { Returns } from './state.ts';

const namesMax = 10;

function listOf(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  return `${names.slice(0, namesMax).join(', ')}${more}`;
}

function hostsText(count: number): string {
  return count === 1 ? '1 host' : `${count} hosts`;
}

/** `hosts` are those that should answer. */
export function siteFailureText(site: string, hosts: ReadonlyArray<{ readonly name: string }>): string {
  const names = listOf(hosts.map(({ name }) => name));
  return hosts.length === 1
    ? `Site ${site} does not answer. Its link or its host ${names} has failed.`
    : `None of the ${hosts.length} hosts of site ${site} answers: ${names}. Its link or its power may have failed.`;
}

/**
 * Says why a site was gone. One agent that kept running shows that the link was down. A power cut needs two hosts, because one host can
 * crash alone. `away` is the number of hosts that are not back yet. Returns '' if nothing is known.
 */
export function siteRecoveryText({ keptRunning, lostPower, other }: Returns, away: number): string {
  const sentences: string[] = [];
  const crashed = `${hostsText(lostPower)} lost power or crashed`;
  if (keptRunning > 0)
    sentences.push(
      `The link was down: ${hostsText(keptRunning)} kept running${lostPower > 0 ? `, and ${crashed}` : ''}.`,
    );
  else if (lostPower > Math.max(1, other))
    sentences.push(`The site lost power: ${hostsText(lostPower)} have booted without a shutdown.`);
  else if (lostPower > 0) sentences.push(`${crashed}.`);
  else if (other > 0) sentences.push('It is not known whether the link or the power had failed.');
  if (away > 0) sentences.push(`${hostsText(away)} ${away === 1 ? 'is' : 'are'} not back yet.`);
  return sentences.join(' ');
}

/** Returns '' if there are no checks. */
export function endedChecksText(checks: readonly string[]): string {
  return checks.length === 0 ? '' : `Checks that failed and recovered meanwhile: ${listOf(checks)}.`;
}
