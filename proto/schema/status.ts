/** Schemas of check status and node state. */
import * as z from 'zod';
import { checkStatuses } from './constants.ts';

export const checkStatus = z.enum(checkStatuses);
export type CheckStatus = z.infer<typeof checkStatus>;

/** State of a node in the catalog. */
export const nodeState = z.enum(['alive', 'failed', 'left']);
export type NodeState = z.infer<typeof nodeState>;
