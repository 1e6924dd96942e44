/**
 * A gossip query with which a server asks other members about nodes that are missing from its own member
 * list. A server that has just started learns from gossip which members are alive, but not which failed or
 * left before it started.
 */

import { isIntegerIn, isOneOf, isRecord, isStringOfLength } from '../../../proto/encoding/type-guards.ts';
import { isExpected } from '../../../proto/errors.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import type { Observation } from '../../../proto/rpc/rpc.ts';
import type { Random } from '../../../proto/runtime/host.ts';
import type { MemberState } from '../../../proto/schema/member-report.ts';
import type { Membership } from '../core/membership.ts';
import { ownEventPrefix } from './user-events.ts';

export const membersQuery = `${ownEventPrefix}members`;

/** Maximum number of members that are asked. */
const askedMax = 5;
/**
 * Limits for the node names in one query. They keep the query and its responses within Serf's limit of 1,024
 * bytes.
 */
const namesMax = 6;
const nameBytesMax = 400;
const timeoutMs = 1_000;

const states: readonly MemberState[] = ['alive', 'suspect', 'failed', 'leaving', 'left'];

/**
 * Asks a few alive members what they know about these nodes. Members that do not respond within a second are
 * ignored.
 */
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

/** Builds the response to a members query, or returns null if the query is invalid. */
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
    // An expected error means that too many queries are open, or that gossip is stopping.
    if (!isExpected(error)) throw error;
    return [];
  }
}

/**
 * Converts what the member `from` answered about the node `name` into an `Observation`, a report of the
 * node's state. Returns an empty list if the answer is invalid, or is null because the member does not know
 * the node.
 */
function reportIn(value: unknown, name: string, from: string): Observation[] {
  if (!isRecord(value)) return [];
  const { id, state, incarnation, agoMs } = value;
  if (!isStringOfLength(id, 0, 128) || !isOneOf(state, states) || !isIntegerIn(agoMs, 0)) return [];
  // Ignore answers that claim to come from the node that was asked about. The leader gives more weight to
  // what a node says about itself, and any member can respond to a query under any name.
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
