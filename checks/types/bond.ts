/**
 * Checks that no network bond has lost a link. It reads /sys/class/net and not /proc/net/bonding, which
 * under `host_root` would show the network of the agent's container.
 */
import type { CheckMemory, HostFacts } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { causeWith, findingAbout } from '../findings.ts';
import { type CheckResult, type CheckType, critical, passing, warning } from './check-type.ts';
import { foundItems, selectorOf } from './items.ts';

interface Link {
  readonly name: string;
  readonly isUp: boolean;
  /** With ARP monitoring, the bond also gives up a link that has a carrier, but on which nothing arrives. */
  readonly hasCarrier: boolean;
  /** Whether the bond sends over the link. Without link monitoring, it goes on after the link has failed. */
  readonly isUsed: boolean;
  /** Whether the bond has seen the link go down. */
  readonly hasFailed: boolean;
}

/** Reads a file below /sys/class/net, or returns ''. */
type Read = (path: string) => Promise<string>;

/** The memory has the names of the links that each bond should have, because the kernel forgets a link. */
export function bondCheck(facts: Pick<HostFacts, 'kernelFile' | 'kernelFolders'>): CheckType<SpecOf<'bond'>> {
  const read: Read = async (path) => (await facts.kernelFile(`/sys/class/net/${path}`)).trim();
  return {
    async run({ pattern }, { memory = new Map() }) {
      const isAllowed = selectorOf({ ...pattern, include: '*' });
      const isSelected = selectorOf(pattern);
      const items = [];
      for (const name of await facts.kernelFolders('/sys/class/net')) {
        if (isSelected(name) && (await read(`${name}/bonding/mode`)) !== '')
          items.push({ name, ...(await judgeBond(name, read, isAllowed, memory)) });
      }
      for (const known of memory.keys()) if (!items.some(({ name }) => name === known)) memory.delete(known);
      return foundItems('bond', items);
    },
  };
}

async function judgeBond(
  bond: string,
  read: Read,
  isAllowed: (link: string) => boolean,
  memory: CheckMemory,
): Promise<CheckResult> {
  // The lowest bit is IFF_UP. `operstate` is `down` also if all links are lost.
  if (Number.parseInt(await read(`${bond}/flags`), 16) % 2 === 0)
    return passing(`Bond ${bond} is switched off`);
  const members = (await read(`${bond}/bonding/slaves`)).split(' ').filter((name) => name && isAllowed(name));
  const links = await Promise.all(members.map((name) => readLink(name, read)));
  const up = links.filter(({ isUp }) => isUp).map(({ name }) => name);
  const earlier = ((memory.get(bond) ?? []) as string[]).filter((name) => isAllowed(name));

  // A link that has never worked, such as a port without a cable, is no loss.
  const down = links.filter(
    ({ name, isUp, isUsed, hasFailed }) => !isUp && (isUsed || hasFailed || earlier.includes(name)),
  );
  // A new network card can have another name, so any link makes up for one that has left the bond.
  const expected = [...up, ...down.map(({ name }) => name)];
  const missingCount = Math.max(0, earlier.length - expected.length);
  const gone = earlier.filter((name) => !members.includes(name)).slice(0, missingCount);
  memory.set(bond, [...expected, ...gone]);

  const state = `Bond ${bond} has ${up.length} of ${members.length + gone.length} links up`;
  const losses = [...down.map(describeLoss), ...gone.map((name) => `${name} is no longer in the bond`)];
  if (losses.length === 0) return passing(state);
  const output = `${state}: ${losses.join('; ')}. If this is intended, add the link to "exclude" of the check`;
  const lost = [...down.map(({ name, hasCarrier, isUsed }) => [name, hasCarrier, isUsed]), ...gone];
  return (up.length === 0 ? critical : warning)(output, {
    resultCause: causeWith([findingAbout('links', lost)]),
  });
}

function describeLoss({ name, hasCarrier, isUsed }: Link): string {
  if (hasCarrier) return `${name} has a carrier, but the bond has marked it as down`;
  return `${name} is down${isUsed ? ', and the bond has not noticed' : ''}`;
}

async function readLink(name: string, read: Read): Promise<Link> {
  const ofBond = (file: string) => read(`${name}/bonding_slave/${file}`);
  // Some virtual interfaces work in the state `unknown`.
  const hasCarrier = ['up', 'unknown'].includes(await read(`${name}/operstate`));
  const status = await ofBond('mii_status');
  return {
    name,
    // A bond without a working link tries its links in turn, in the states `going back` and `going down`.
    isUp: hasCarrier && status === 'up',
    hasCarrier,
    isUsed: status === 'up' && (await ofBond('state')) === 'active',
    hasFailed: Number(await ofBond('link_failure_count')) > 0,
  };
}
