/**
 * From level 9 on, a result is stored with its cause. Before that, the state machine stores only the output, from
 * which `result-causes.ts` reads the cause. The leader then also leaves the cause out of some commands, because a
 * server of release 2.0 would count it toward the size limit of the node.
 */
import { causeFields } from '../fsm/cause-fields.ts';
import { type StepPart, was } from './step.ts';

export const causes: StepPart = { formerRules: [was(causeFields, () => ({}))] };

/** The commands that have a size limit, each with the field that holds the records or the checks of an agent. */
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
