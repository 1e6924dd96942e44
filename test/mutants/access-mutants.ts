/** Bugs in access control. Each one names the test file that must find it. */
import type { Mutant } from './mutant.ts';

/** Who is calling, and which RPC methods it may call. */
const callers: readonly Mutant[] = [];

/** What a token may read. */
const reads: readonly Mutant[] = [];

/** Reserved checks, and what gossip may cause and carry. */
const checks: readonly Mutant[] = [];

/** The HTTP API. */
const routes: readonly Mutant[] = [];

export const accessMutants: readonly Mutant[] = [...callers, ...reads, ...checks, ...routes];
