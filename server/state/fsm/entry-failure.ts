/**
 * The error that is raised when applying a Raft entry throws, and a description of the entry that is safe to
 * log.
 */
import { createHash } from 'node:crypto';
import { encode } from '../../../proto/encoding/codec.ts';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import type { Entry } from '../../../proto/raft/raft.ts';
import { type CommandBody, readCommand } from './command.ts';

/**
 * Thrown when applying a Raft entry fails because of a bug. The original error is only in `cause`, because
 * the message is sent to other hosts and the original error may quote a secret.
 */
export class EntryFailure extends Error {
  readonly entry: Entry;
  /** Offset of the last event before the entry. */
  readonly offset: number;
  /** The entry's command; null if the entry has no command or it cannot be decoded. */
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
    return kind === 'command' ? (readCommand(data).body ?? null) : null;
  } catch {
    return null;
  }
}

/** The node whose agent has sent this command; null for commands from elsewhere. */
function agentOf(body: CommandBody): string | null {
  return body.kind === 'journal' || body.kind === 'sync' ? body.identity.node : null;
}

/**
 * Returns a key that is equal for a command and for any command that may be a retry of it. All commands from
 * one agent share a key, because an agent sends the same check again in other batches and in a full sync. Any
 * other sender retries with an identical command.
 */
export function repetitionKey(body: CommandBody): string {
  const node = agentOf(body);
  return node === null ? createHash('sha256').update(encode(body)).digest('hex') : `node ${node}`;
}

const depthMax = 6;
const itemsMax = 20;
const lengthMax = 4_000;

/**
 * Describes a command by its field names and value types, such as `{name: string(3), port: number}`, in at
 * most 4,000 characters. Any value could be a secret, so only the values of `kind` fields are shown, since
 * they determine which code runs.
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
