/**
 * Validates each Raft command before the leader proposes it. See `CommandDefinition.schema` for the rules.
 */
import * as z from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import { aclCommand, catalogCommand } from '../../../proto/schema/command.ts';
import { sizeLimit } from '../../state/fsm/catalog/size-limit.ts';
import type { CommandBody } from '../../state/fsm/command.ts';
import { tables } from '../../state/fsm/state.ts';

/** The schemas of all commands, by command kind. */
export const commandSchemas: ReadonlyMap<string, z.ZodType> = new Map<string, z.ZodType>([
  ...tables
    .flatMap(({ commands }) => Object.entries(commands))
    .flatMap(([kind, { schema }]) => (schema === undefined ? [] : [[kind, schema] as const])),
  // Agents send these commands as the parameters of an RPC method, so the schemas are in `proto/`.
  ...[...aclCommand.options, ...catalogCommand.options].map((each) => {
    const kind = each.shape.kind.value;
    const limit = sizeLimit.optional();
    return [kind, kind === 'catalog.register' ? (each as z.ZodObject).safeExtend({ limit }) : each] as const;
  }),
]);

/**
 * Cache of the compiled schemas. Each is compiled on first use, because a server never proposes most kinds of
 * command.
 */
const compiled = new Map<string, z.ZodType>();

/**
 * Returns the command without unknown keys and with long texts shortened, or a BAD_REQUEST error that names
 * the field.
 */
export function checkCommand(body: CommandBody): CommandBody | ExpectedError {
  const { kind } = body;
  if (!compiled.has(kind)) compiled.set(kind, z.compile(commandSchemas.get(kind)!));
  const { data, error } = compiled.get(kind)!.safeParse(body);
  // Return a `notify.store` command as it was given instead of the parsed copy. Parsing reorders keys, and the
  // next leader must be able to resend a notification with exactly the same bytes. This is safe because only
  // the leader itself creates this command.
  if (error === undefined)
    return kind === 'notify.store' ? body : (Object.assign({ kind }, data) as CommandBody);
  const { path, message } = error.issues[0]!;
  return new ExpectedError(
    'BAD_REQUEST',
    `invalid command ${kind}: ${path.join('.')}: ${message}`.slice(0, 1_000),
  );
}
