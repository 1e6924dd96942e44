/**
 * Decides which remote hosts do not get a fleet check or target that contains a secret. Whoever holds a join
 * token chooses the metadata of the host, and often its name, so only what the token has fixed counts.
 */

import { matchesGlob, splitPatterns } from '../../../../proto/parse/glob.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import type { Distributed, Target } from '../../../../proto/schema/definitions/applied.ts';
import type { EnrolledNode } from '../../../../proto/schema/rpc/enrollment.ts';
import { joinNames } from '../../../../proto/wording/join-names.ts';
import { mayCheckTarget } from '../applied-selection.ts';
import { ruleOf } from '../former-rules.ts';
import type { State } from '../state.ts';

/** Whether a host that the definition selects must not get that definition. */
export function isWithheld(state: Readonly<State>, definition: Distributed, node: string): boolean {
  const { select, hasSecret } = definition;
  if (!hasSecret) return false;
  const enrolled = state.enrolledNodes.get(node);
  if (ruleOf(state, isExempt)(definition, enrolled)) return false;
  if (enrolled === undefined) return state.catalog.node(node)?.remote !== undefined;
  const { role, site, namePatterns = [] } = enrolled;
  if (role !== 'remote') return false;
  const sites = select.meta.flatMap(([key, patterns]) => (key === 'site' ? patterns : []));
  if (site !== undefined && matching(sites, site).length > 0) return false;
  return !matching(select.node, node).some((asked) => namePatterns.some((fixed) => asksFor(asked, fixed)));
}

/** An upgrade that recognizes more secrets does not take a running check away from its host. */
export function isExempt({ exemption }: Distributed, host: EnrolledNode | undefined): boolean {
  return exemption === 'formerHosts' && host?.predatesSecrecy === true;
}

function matching(patterns: readonly string[], value: string): string[] {
  return splitPatterns(patterns).included.filter((pattern) => matchesGlob(pattern, value));
}

/**
 * Whether a selector's pattern asks for the names of a join token. One pattern must include the other: with a
 * token for `till-*`, a host can call itself `till-db`, but must not get what is meant for `*-db`. A mere `*`
 * asks for no name.
 */
function asksFor(asked: string, fixed: string): boolean {
  return /[a-z\d]/i.test(asked) && (matchesGlob(asked, fixed) || matchesGlob(fixed, asked));
}

/** Returns why a definition is withheld and what to write under `key`, worded as the end of a sentence. */
export function withheldReason(key: 'select' | 'from.select'): string {
  return `it contains a secret or a script with arguments, which a remote host gets only if it is selected by a site or name that its join token has fixed. Add \`site: SITE\` to ${key}, which leaves out all hosts without that site, or add \`node: PATTERN\` and enroll the host again with a token from \`rollcall join-token create --role remote --node PATTERN\`, with --site if the host has one. You can also exclude the host with \`node: "!NAME"\`, or replace a secret that is no argument with \${file:/path}`;
}

/** Says which of `agents` may not check the target because of its secret. Returns '' if there are none. */
export function withheldText(state: Readonly<State>, target: Target, agents: readonly NodeRow[]): string {
  const names = agents
    .filter(
      (row) =>
        row.state !== 'left' && isWithheld(state, target, row.name) && mayCheckTarget(target.select, row),
    )
    .map(({ name }) => name);
  if (names.length === 0) return '';
  return `${joinNames(names)} will not check the target, because ${withheldReason('from.select')}`;
}
