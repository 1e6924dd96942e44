/** Reads the problems of a scenario with the code of the RPC methods. */
import { fullAccess } from '../../../../../proto/acl/access.ts';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { nodeKindOf } from '../../../../../proto/schema/node-kind.ts';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import type { ProblemList } from '../../../../../proto/schema/rpc/problems.ts';
import { problemPage } from '../../../../../server/api/lists/problem-list.ts';
import type { MethodRequest } from '../../../../../server/api/rpc/method.ts';
import { readProblems } from '../../../../../server/api/rpc/methods/problems.ts';
import { problemQuery } from '../../../api/lists/queries.ts';
import { type Scenario, settingsOf } from '../../scenario.ts';

/** As `rollcall problems`, with the default routes. */
export function listedProblems({ fsm: { fsm, clusterMs, wallMs } }: Scenario): Promise<ProblemList> {
  const request = {
    consensus: { fsm, raftNode: { clusterMs } },
    context: {
      clock: { nowMs: () => 0, wallMs: () => wallMs },
      notify: { config: () => notifyConfigOf(settingsOf()) },
    },
  };
  return readProblems(request as unknown as MethodRequest, () => true, { access: fullAccess });
}

/** The entries of the web page as `node/check`, each with the number of problems that are part of it. */
export async function listEntries(scenario: Scenario): Promise<string[]> {
  const { catalog } = scenario.fsm.fsm.state;
  const nodeOf = (node: string) => ({ kind: nodeKindOf(catalog.node(node)), meta: null, services: [] });
  const page = problemPage(await listedProblems(scenario), nodeOf, problemQuery({ grouped: true }));
  return runAtOnce(page).entries.map(
    ({ problem, relatedCount }) => `${problem.node}/${problem.check} +${relatedCount}`,
  );
}
