/** Lets a removed host come back once it has been enrolled again. */
import type { LivenessContext } from './context.ts';

/**
 * Call this function when an agent has called with the right to the name `node`. `accessorId` names its
 * token, or is '' if it needs none.
 */
export async function admitName(
  { state, propose }: LivenessContext,
  node: string,
  accessorId: string,
): Promise<void> {
  if (state().revokedNames.has(node)) await propose({ kind: 'enrollment.admit', node, accessorId });
}
