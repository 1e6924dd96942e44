/**
 * All servers must compute the same state from an entry, whichever release has written it. So where a rule has
 * changed, the state machine calls it through `ruleOf`, and `server/state/upgrade/` has its former versions.
 */

export type Rule = (...parameters: never[]) => unknown;

export interface RuledState {
  /** Maps today's rules to those of the state's command level. Empty at the newest level, and never stored. */
  formerRules: ReadonlyMap<Rule, Rule>;
}

/** Returns the version of `rule` that holds at the command level of this state. */
export function ruleOf<Today extends Rule>({ formerRules }: Readonly<RuledState>, rule: Today): Today {
  return (formerRules.get(rule) as Today | undefined) ?? rule;
}
