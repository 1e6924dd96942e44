/**
 * From level 9 on, the results of agents have a cause. The leader of an older cluster leaves it out of its
 * commands, because a server of release 2.0 would count it toward the size limit of the node. So the state machine
 * needs no former rule beyond `causeFields`.
 */
import type { StepPart } from './step.ts';

export const causes: StepPart = { formerRules: [] };

/** The field in which each command has the records or the checks of an agent. */
const resultLists = new Map([
  ['journal', 'records'],
  ['sync', 'checks'],
]);

export function withoutCauses<Body extends { readonly kind: string }>(body: Body): Body {
  const field = resultLists.get(body.kind) as keyof Body | undefined;
  return field === undefined ? body : { ...body, [field]: (body[field] as Result[]).map(withoutCause) };
}

interface Result {
  readonly resultCause?: unknown;
  /** A record `check.put` has its result here. */
  readonly check?: string | Result;
}

function withoutCause({ resultCause: _, ...result }: Result): Result {
  return typeof result.check === 'object' ? { ...result, check: withoutCause(result.check) } : result;
}
