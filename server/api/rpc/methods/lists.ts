/**
 * RPC methods that return paginated lists. Any server answers for the catalog, so that the web page shows
 * data even without a leader.
 */

import type { PageQuery } from '../../../../proto/rpc/rpc.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { nodeKindOf } from '../../../../proto/schema/node-kind.ts';
import { problemJson } from '../../../../proto/schema/problem-json.ts';
import { listRpc } from '../../../../proto/schema/rpc/lists.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { listChecks, listInstances, listNames, listNodes } from '../../lists/catalog-lists.ts';
import {
  type FigurePorts,
  withCheckFigures,
  withCheckHistories,
  withNodeFigures,
} from '../../lists/figures.ts';
import { fleetMap } from '../../lists/fleet-map.ts';
import { type Host, hostsOf } from '../../lists/hosts.ts';
import { listLocks } from '../../lists/lock-list.ts';
import { type NodeLookup, problemPage } from '../../lists/problem-list.ts';
import { type AskServers, type Contacts, withContacts } from '../../lists/remote-contacts.ts';
import { listServices } from '../../lists/service-list.ts';
import { defineMethods, leaderRead, type MethodRequest } from '../method.ts';
import { askAgent } from './agents.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';
import { readProblems, requireProblemRead } from './problems.ts';

const allHosts = { node: '', service: '', kind: '' } as const;
const contactsTimeoutMs = 500;

/** Any server answers, unless it is applying its log again, and would show the past. */
const listRead = {
  ...leaderRead,
  runsOn: (_query: unknown, { context }: MethodRequest) => (context.isReplaying() ? 'leader' : 'any'),
} as const;

export const listMethods = defineMethods(listRpc, {
  'GET /v1/lists/checks': {
    ...listRead,
    handle: async (query, request) => {
      const page = await catalogList(listChecks).handle(query, request);
      let { Rows } = page;
      if (query.withFigures) Rows = await withCheckFigures(Rows, query.outputMax, figurePorts(request));
      if (query.withHistory) Rows = await withCheckHistories(Rows, figurePorts(request));
      return { ...page, Rows };
    },
  },
  'GET /v1/lists/instances': catalogList(listInstances),
  'GET /v1/lists/nodes': {
    ...listRead,
    handle: async (query, request) => {
      const page = await catalogList(listNodes).handle(query, request);
      const Rows = query.withFigures ? await withNodeFigures(page.Rows, figurePorts(request)) : page.Rows;
      if (!query.withContacts) return { ...page, Rows };
      const { context } = request;
      const ask: AskServers = (hosts) => askForContacts(context, hosts);
      return { ...page, Rows: await withContacts(Rows, ask, context.clock.wallMs()) };
    },
  },
  'GET /v1/lists/names': catalogList(listNames),
  'GET /v1/lists/locks': {
    ...listRead,
    handle: (query, { consensus, caller, context }) =>
      runSliced(context.clock, listLocks(consensus.fsm.state, caller.access(), query), 'reads'),
  },
  'GET /v1/lists/services': {
    ...listRead,
    handle: async (query, request) => {
      const hosts = hostsOf(request.consensus.fsm.state, query, request.caller.access());
      // A service's problems and counts cover all its nodes, so they are left out when the list is limited to
      // one node.
      const { problems, services } =
        query.node === ''
          ? await readProblems(request, ({ kind }) => kind === 'service', { isBrief: true })
          : { problems: [], services: [] };
      const failing = problems.filter((each) => !each.isExpected).map((each) => each.serviceName);
      return runSliced(
        request.context.clock,
        listServices(hosts, services, new Set(failing), query),
        'reads',
      );
    },
  },
  'GET /v1/lists/map': {
    ...listRead,
    handle: async ({ group }, request) => {
      const hosts = hostsOf(request.consensus.fsm.state, allHosts, request.caller.access());
      const { problems } = await readProblems(request, ({ node }) => node !== '', { isBrief: true });
      return runSliced(request.context.clock, fleetMap(hosts, problems, group), 'reads');
    },
  },
  'GET /v1/lists/problems': {
    ...leaderRead,
    handle: async (query, request) => {
      const access = request.caller.access();
      requireProblemRead(access);
      const { catalog, absentNodes } = request.consensus.fsm.state;
      const nodeOf: NodeLookup = (node) => ({
        kind: nodeKindOf(catalog.node(node)),
        meta: catalog.node(node)?.meta ?? absentNodes.get(node)?.subject.meta ?? null,
        services: catalog
          .servicesOf(node)
          .map(({ name }) => name)
          .filter((name) => access.allows('service:read', name)),
      });
      const list = await readProblems(request, (problem) => isAbout(problem, query), {
        access,
        keepsFlapping: true,
      });
      const page = await runSliced(request.context.clock, problemPage(list, nodeOf, query), 'reads');
      const rows = mapSliced(page.entries, ({ problem, nodeKind, group, related, relatedCount }) => ({
        Problem: problemJson(problem, problem.causes),
        NodeKind: nodeKind,
        Group: group,
        Related: related.map((each) => problemJson(each, each.causes)),
        RelatedCount: relatedCount,
      }));
      const unreported = leaderTasksOf(request.context).agentMonitor.unreportedHosts();
      const Unreported = unreported.filter((node) => access.allows('node:read', node)).length;
      return {
        Counts: { ...page.counts, ...(Unreported > 0 && { Unreported }) },
        Matching: page.matching,
        Rows: await runSliced(request.context.clock, rows, 'reads'),
      };
    },
  },
});

function catalogList<Query extends object, Answer>(
  list: (hosts: Iterable<Host>, query: Query) => Work<Answer>,
) {
  return {
    ...listRead,
    handle: (query: Query, { consensus, caller, context }: MethodRequest) => {
      const hosts = hostsOf(consensus.fsm.state, { ...allHosts, ...query }, caller.access());
      return runSliced(context.clock, list(hosts, query), 'reads');
    },
  };
}

function figurePorts({ consensus, caller, context }: MethodRequest): FigurePorts {
  return {
    state: consensus.fsm.state,
    access: caller.access(),
    clock: context.clock,
    history: consensus.history,
    now: () => consensus.now(),
    ask: (params) => askAgent('agent.results', params, context),
  };
}

/** A server that does not answer in time is left out, so that it cannot delay the list for long. */
async function askForContacts(context: MethodContext, hosts: Parameters<AskServers>[0]): Promise<Contacts[]> {
  const params = { hosts: hosts.map((host) => ({ ...host, ping: false })) };
  const ask = async (id: string): Promise<Contacts> => {
    const reply = await context.rpc(id).call('liveness.contacts', params, { timeoutMs: contactsTimeoutMs });
    return { server: reply.server, agoMs: reply.contacts.map(({ contactAgoMs }) => contactAgoMs) };
  };
  const own = {
    server: context.name,
    agoMs: hosts.map(({ node, nodeId }) => context.contactAgoMs(node, nodeId)),
  };
  const others = await Promise.allSettled(
    context
      .otherServers()
      .filter((id) => context.isConnected(id))
      .map(ask),
  );
  return [own, ...others.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))];
}

function isAbout(problem: Problem, { node, service, check }: PageQuery): boolean {
  return (
    (node === '' || problem.node === node) &&
    (service === '' || problem.serviceName === service) &&
    (check === '' || problem.check === check)
  );
}
