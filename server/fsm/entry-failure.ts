/** The error for a Raft entry whose application has thrown, and a description of the entry that is safe to log. */
import { createHash } from 'node:crypto';
import { decode, encode } from '../../proto/codec.ts';
import type { Entry } from '../../proto/raft.ts';
import { isRecord } from '../../proto/type-guards.ts';
import type { Command, CommandBody } from './command.ts';

/** `cause` is the error of the state machine. The message leaves it out, because it is sent to other hosts and may quote a secret. */
export class EntryFailure extends Error {
  readonly entry: Entry;
  /** Offset of the last event before the entry. */
  readonly offset: number;
  /** Null if the entry has no command that can be decoded. */
  readonly body: CommandBody | null;

  constructor(entry: Entry, offset: number, cause: unknown) {
    const body = bodyOf(entry);
    const node = body === null ? null : agentOf(body);
    const what = `${body?.kind ?? entry.kind}${node === null ? '' : ` of node ${node}`}`;
    super(`cannot apply Raft log entry ${entry.index} (${what}) because of a bug in rollcall`, { cause });
    this.entry = entry;
    this.offset = offset;
    this.body = body;
  }
}

function bodyOf({ kind, data }: Entry): CommandBody | null {
  try {
    return kind === 'command' ? ((decode(data) as Command).body ?? null) : null;
  } catch {
    return null;
  }
}

/** The node whose agent has sent this command; null for commands from elsewhere. */
function agentOf(body: CommandBody): string | null {
  return body.kind === 'journal' || body.kind === 'sync' ? body.identity.node : null;
}

/**
 * Equal for a command and for those that may repeat it. An agent sends the same check again in other batches and in a full
 * sync, so all commands of one agent have the same key. Any other sender repeats the whole command.
 */
export function repetitionKey(body: CommandBody): string {
  const node = agentOf(body);
  return node === null ? createHash('sha256').update(encode(body)).digest('hex') : `node ${node}`;
}

const depthMax = 6;
const itemsMax = 20;
const lengthMax = 4_000;

/**
 * The fields of a command with the types of their values, such as `{name: string(3), port: number}`. Any value may be a
 * secret, so only those of the fields `kind` are shown, which select the code that runs. At most 4,000 characters.
 */
export function outlineOf(value: unknown, depth = 0): string {
  if (typeof value === 'string') return `string(${value.length})`;
  if (value instanceof Uint8Array) return `bytes(${value.length})`;
  if (!Array.isArray(value) && !isRecord(value)) return value === null ? 'null' : typeof value;
  if (depth === depthMax) return '…';
  const entries = Object.entries(value);
  const items = entries.slice(0, itemsMax).map(([key, item]) => {
    const isCommandKind = key === 'kind' && typeof item === 'string' && depth <= 2;
    const text = isCommandKind ? item : outlineOf(item, depth + 1);
    return Array.isArray(value) ? text : `${key}: ${text}`;
  });
  if (entries.length > itemsMax) items.push(`${entries.length - itemsMax} more`);
  return (Array.isArray(value) ? `[${items.join(', ')}]` : `{${items.join(', ')}}`).slice(0, lengthMax);
}
