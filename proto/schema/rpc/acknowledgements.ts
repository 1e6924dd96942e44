/** The RPC methods for acknowledging and releasing a problem, and for notes. */
import * as z from 'zod';

import { boundedComment } from '../bounded.ts';
import type { ListedAcknowledgement, Problem } from './problems.ts';
import { call } from './wire.ts';

const target = {
  incident: z.string().max(2_000),
  node: z.string().max(512),
  check: z.string().max(1_024),
  by: z.string().min(1).max(256),
};
const signature = z.string().max(256);
/** The receiver that a link names. */
const receiver = z.string().max(256).exactOptional();

/** What the acknowledgement link in a notification is about. */
export interface LinkedProblems {
  /** The first 20 open problems. `path` leads to the problem on the web page, and begins with `/ui`. */
  readonly problems: ReadonlyArray<{ readonly title: string; readonly path: string }>;
  /** The number of all open problems. */
  readonly total: number;
  /** Who has acknowledged the problems. Empty unless all problems are acknowledged. */
  readonly acknowledgedBy: readonly string[];
  /** The title of the newest notification, or '' if the servers no longer have it. */
  readonly lastTitle: string;
  /** Set if the link stops only the routes that name this receiver. */
  readonly limitedTo?: string;
  /** Set if one more person can acknowledge through the link. */
  readonly takesMore?: boolean;
}

/** An acknowledgement that a release has ended, with its problem. */
export type EndedAcknowledgement = ListedAcknowledgement &
  Pick<Problem, 'id' | 'node' | 'check' | 'serviceName'>;

export const acknowledgementRpc = {
  /**
   * Records that a person has acknowledged an incident or a problem. `signature` comes from the
   * acknowledgement link in a notification, and authorizes the request. It is null if the caller's access was
   * already checked. Returns who has acknowledged, which may be an earlier person for a link, and with `keepsEarlier`.
   */
  'notify.acknowledge': call(
    z.object({
      ...target,
      signature: signature.nullable(),
      receiver,
      comment: boundedComment.exactOptional(),
      keepsEarlier: z.boolean().exactOptional(),
    }),
  ).returns<{
    by: string;
  }>(),
  /** Ends all acknowledgements of a problem. `released` counts the problems, and is 0 if none was acknowledged. */
  'notify.release': call(z.object(target)).returns<{
    released: number;
    ended?: readonly EndedAcknowledgement[];
  }>(),
  /** Writes the event `note.added`, and returns its offset. `node` and `service` may be ''. */
  'note.add': call(
    z.object({ text: boundedComment, node: target.node, service: target.node, by: z.string().max(256) }),
  ).returns<{ offset: number }>(),
  'notify.readLink': call(
    z.object({ incident: target.incident, signature, receiver }),
  ).returns<LinkedProblems>(),
};
