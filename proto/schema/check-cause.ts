/** Why the result of a check that an agent has run is not passing. */
import * as z from 'zod';
import { type CheckCauseKind, checkCauseKinds, findingsMax } from './check-cause-kinds.ts';

export const checkCause = z.object({
  kind: z.enum(Object.keys(checkCauseKinds) as CheckCauseKind[]),
  /**
   * Set if the output is an error that does not begin with the address, as from gRPC or TLS. A title then
   * ignores the kind, and words the result like that of a script.
   */
  isOpaque: z.boolean().optional(),
  /**
   * One name for each thing that is wrong, such as `slow` and `certificate`. The names are only compared: a
   * warning is notified again when it has a new one.
   */
  findings: z.array(z.string().max(64)).max(findingsMax).readonly().optional(),
});
export type CheckCause = z.infer<typeof checkCause>;

/** The cause as an agent sends it. A result must not be refused because its agent is newer and has a new kind. */
export const sentCheckCause = checkCause.optional().catch(undefined);
