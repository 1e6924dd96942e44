/**
 * A gossip query for the state of nodes that the gossip of a server does not know. A server that has just started learns from
 * gossip which members are alive, but not which ones failed or left before.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Random } from '../../proto/host.ts';
import type { Observation } from '../../proto/rpc.ts';
import type { MemberState } from '../../proto/schema/member-report.ts';
import { tryParseJson } from '../../proto/text/try-parse-json.ts';
import { isIntegerIn, isOneOf, isRecord, isStringOfLength } from '../../proto/type-guards.ts';
import type { Membership } from '../gossip/membership.ts';
import { ownEventPrefix } from './user-events.ts';

export const membersQuery = `${ownEventPrefix}members`;

/** Members that get the query. */
const askedMax = 5;
/** The names and node ids of a query and its responses must fit into Serf's limit of 1,024 bytes. */
const namesMax = 6;
const nameBytesMax = 400;
const timeoutMs = 1_000;

const states: readonly MemberState[] = ['alive', 'suspect', 'failed', 'leaving', 'left'];

/** Ignores members that do not respond within a second. */
export async function queryMembers(
  membership: Pick<Membership, 'members' | 'self' | 'query'>,
  random: Pick<Random, 'unit'>,
  names: readonly string[],
): Promise<Observation[]> {
  const self = membership.self().name;
  const others = membership.members().filter(({ name, state }) => state === 'alive' && name !== self);
  if (others.length === 0) return [];
  const first = Math.floor(random.unit() * others.length);
  const nodes = [...others.slice(first), ...others.slice(0, first)]
    .slice(0, askedMax)
    .map(({ name }) => name);
  const reports = await Promise.all(groups(names).map((group) => queryOnce(membership, nodes, group)));
  return reports.flat();
}

/** Null for an invalid query. */
export function answerMembers(
  membership: Pick<Membership, 'member'>,
  wallMs: number,
  payload: Uint8Array,
): Uint8Array | null {
  const names = tryParseJson(payload);
  if (!Array.isArray(names) || names.length > namesMax || !names.every((name) => typeof name === 'string'))
    return null;
  const known = names.map((name) => {
    const member = membership.member(name);
    if (member === undefined) return null;
    const { tags, state, incarnation, sinceWallMs } = member;
    return { id: tags.id ?? '', state, incarnation, agoMs: Math.max(0, Math.round(wallMs - sinceWallMs)) };
  });
  return Buffer.from(JSON.stringify(known), 'utf8');
}

async function queryOnce(
  membership: Pick<Membership, 'query'>,
  nodes: readonly string[],
  names: readonly string[],
): Promise<Observation[]> {
  const payload = Buffer.from(JSON.stringify(names), 'utf8');
  const query = { name: membersQuery, payload, nodes, tags: {}, ack: false, relayFactor: 0, timeoutMs };
  try {
    const { answers } = await membership.query(query);
    return answers.flatMap(({ from, payload: bytes }) => {
      const known = tryParseJson(bytes);
      return Array.isArray(known) ? names.flatMap((name, n) => reportIn(known[n], name, from)) : [];
    });
  } catch (error) {
    // Too many queries are waiting, or gossip is stopping.
    if (!isExpected(error)) throw error;
    return [];
  }
}

/** Each name in the query has a value in the response: null for a node that the member does not know. */
function reportIn(value: unknown, name: string, from: string): Observation[] {
  if (!isRecord(value)) return [];
  const { id, state, incarnation, agoMs } = value;
  if (!isStringOfLength(id, 0, 128) || !isOneOf(state, states) || !isIntegerIn(agoMs, 0)) return [];
  // Any member can respond under any name, and what a node says about itself has more weight.
  if (!isIntegerIn(incarnation, 0) || from === name) return [];
  return [
    {
      node: name,
      nodeId: id,
      incarnation,
      state,
      fromAgoMs: agoMs,
      observer: from,
      evidence: null,
    },
  ];
}

function groups(names: readonly string[]): string[][] {
  const all: string[][] = [];
  let bytes = nameBytesMax;
  for (const name of names) {
    const length = Buffer.byteLength(name);
    const last = all.at(-1);
    if (last === undefined || last.length === namesMax || bytes + length > nameBytesMax) {
      all.push([name]);
      bytes = length;
    } else {
      last.push(name);
      bytes += length;
    }
  }
  return all;
}
