/** Bugs in access control. Each one names the test file that must find it. */
import type { Mutant } from './mutant.ts';

/** Who is calling, and which RPC methods it may call. */
const callers: readonly Mutant[] = [
  {
    name: 'gossip-takes-node',
    bug: 'a member gets the name or the id of a failed node without a token for it',
    test: 'test/server/api/rpc/caller.slow.test.ts',
    file: 'server/leader/leader-tasks.ts',
    from: 'Boolean(limits.acl)',
    to: 'false',
  },
  {
    name: 'role-from-hello',
    bug: 'a host with a client certificate joins as a server',
    test: 'test/proto/rpc/tls.slow.test.ts',
    file: 'proto/rpc/handshake/handshake.ts',
    from: 'stream.mayBeServer?.() !== false',
    to: 'stream !== undefined',
  },
  {
    name: 'server-name-of-any-ca',
    bug: 'a certificate of another CA counts if it has the name of a server',
    test: 'test/proto/rpc/tls.slow.test.ts',
    file: 'proto/rpc/tls.ts',
    from: ' || !socket.authorized',
    to: '',
  },
  {
    name: 'unverified-agent-answers',
    bug: 'any connection with a node id answers for that node',
    test: 'test/server/api/rpc/caller.slow.test.ts',
    file: 'server/api/rpc/caller.ts',
    from: "  if (!isVerified()) throw new ExpectedError('PERMISSION_DENIED');\n",
    to: '',
  },
  {
    name: 'unsigned-index-believed',
    bug: 'an index that an agent has invented causes a gap for all subscribers',
    test: 'test/server/leader/lost-history.test.ts',
    file: 'server/leader/lost-history.ts',
    from: 'isSignedIndex(state().linkKey, seen)',
    to: 'true',
  },
  {
    name: 'claim-verifies-itself',
    bug: 'a caller without a token causes a name conflict on another agent',
    test: 'test/server/api/rpc/caller.slow.test.ts',
    file: 'server/api/rpc/methods/node-claim.ts',
    from: 'wasForwarded ? params.isVerified :',
    to: 'params.isVerified ||',
  },
  {
    name: 'node-id-not-checked',
    bug: 'a token for one node is enough for the node id of another',
    test: 'test/server/api/rpc/dispatch.slow.test.ts',
    file: 'server/api/rpc/caller.ts',
    from: "  if (owner !== undefined) access.require('node:write', owner.name);\n",
    to: '',
  },
  {
    name: 'forward-without-token',
    bug: 'the leader runs a forwarded call with the rights of a server',
    test: 'test/server/api/rpc/dispatch.slow.test.ts',
    file: 'server/api/rpc/dispatch.ts',
    from: 'relay,\n          ...caller.credentials,',
    to: 'relay,',
  },
  {
    name: 'stream-keeps-deleted-token',
    bug: 'a stream continues after its token was deleted',
    test: 'test/server/api/rpc/dispatch.slow.test.ts',
    file: 'server/api/rpc/dispatch.ts',
    from: '    if (caller.credentials.token !== undefined) authorize(method, params, request);\n',
    to: '',
  },
];

/** What a token may read. */
const reads: readonly Mutant[] = [
  {
    name: 'unfiltered-read',
    bug: 'a server sends all rows to every token',
    test: 'test/server/state/reads/access.slow.test.ts',
    file: 'server/state/reads/read.ts',
    from: 'if (rights === allRows)',
    to: 'if (true)',
  },
  {
    name: 'index-of-hidden-service',
    bug: 'the rows that a filter tests show where a hidden service runs',
    test: 'test/server/state/catalog/candidates.slow.test.ts',
    file: 'server/state/catalog/candidates.ts',
    from: "!access.allows('service:read', value)",
    to: 'false',
  },
  {
    name: 'filtered-header-after-selection',
    bug: 'the header for hidden rows shows whether they match a filter',
    test: 'test/server/state/catalog/candidates.slow.test.ts',
    file: 'server/state/reads/catalog.ts',
    from: 'hidesRows(catalog, query, access, remote)',
    to: 'false',
  },
  {
    name: 'changes-for-other-rights',
    bug: 'a view is updated although its token has other rights now',
    test: 'test/agent/link/reads/views-property.slow.test.ts',
    file: 'server/state/reads/read.ts',
    from: ' && have.rights === rights',
    to: '',
  },
  {
    name: 'cursor-without-right',
    bug: 'reading events creates a cursor without the right to it',
    test: 'test/server/state/reads/access.slow.test.ts',
    file: 'server/api/rpc/methods/events.ts',
    from: "if (cursor !== undefined) caller.access().require('cursor:write', cursor);",
    to: '',
  },
  {
    name: 'event-by-service-id',
    bug: 'rules are compared with the id of the service of an event',
    test: 'test/server/state/reads/access.slow.test.ts',
    file: 'proto/acl/event-access.ts',
    from: '(access, Service, ServiceName)',
    to: '(access, Service, Service)',
  },
  {
    name: 'history-of-former-service',
    bug: 'the history shows the outputs of a former check with the same id',
    test: 'test/server/state/reads/access.slow.test.ts',
    file: 'server/events/history.ts',
    from: ' && canReadEvent(access, event)',
    to: '',
  },
  {
    name: 'answer-for-other-rights',
    bug: 'a shared answer is used although its token has other rights now',
    test: 'test/agent/link/reads/table-reader.test.ts',
    file: 'agent/link/reads/table-reader.ts',
    from: 'rights === this.#groupOf(client, query)',
    to: 'true',
  },
  {
    name: 'cache-without-rights',
    bug: 'tokens with different rights share an encoded response',
    test: 'test/agent/link/reads/table-reader.test.ts',
    file: 'agent/api/http/consul/blocking-query.ts',
    from: '{rights} ',
    to: '{0} ',
  },
  {
    name: 'feed-with-agent-token',
    bug: 'subscribers get the events that the agent may read',
    test: 'test/agent/api/acl/limited-tokens.slow.test.ts',
    file: 'agent/api/http/events/event-fan-out.ts',
    from: 'withToken(rpc, token)',
    to: 'rpc',
  },
  {
    name: 'alias-with-agent-token',
    bug: 'an alias check reads with the rights of the agent',
    test: 'test/agent/api/acl/limited-tokens.slow.test.ts',
    file: 'agent/api/http/consul/local-access.ts',
    from: 'token: token || anonymousSecret',
    to: "token: ''",
  },
];

/** Reserved checks, and what gossip may cause and carry. */
const checks: readonly Mutant[] = [
  {
    name: 'reserved-id-registered',
    bug: 'a service token registers `_node_maintenance`',
    test: 'test/agent/api/acl/built-in-checks.test.ts',
    file: 'proto/schema/definitions/check.ts',
    from: 'if (isReservedCheckId(id) || ',
    to: 'if (',
  },
  {
    name: 'reserved-id-without-node-write',
    bug: 'a service token writes reserved ids to the catalog',
    test: 'test/agent/api/acl/built-in-checks.test.ts',
    file: 'server/state/catalog/reserved-writes.ts',
    from: 'return isReservedServiceId(serviceId) || checkIds.some(isReservedCheckId);',
    to: 'return false;',
  },
  {
    name: 'forged-maintenance-type',
    bug: 'any check may have the type `maintenance`',
    test: 'test/server/state/fsm/catalog/full-sync.test.ts',
    file: 'proto/schema/built-in-checks.ts',
    from: "type === 'maintenance' && !isMaintenanceId(id)",
    to: 'false',
  },
  {
    name: 'stall-not-verified',
    bug: 'a gossip event writes a critical check',
    test: 'test/server/leader/agent-monitor.release.test.ts',
    file: 'server/leader/agent-monitor.ts',
    from: '!isStalled || ',
    to: '',
  },
  {
    name: 'output-in-gossip',
    bug: 'gossip carries outputs despite access control',
    test: 'test/agent/api/acl/built-in-checks.test.ts',
    file: 'agent/run/start/gossip-events.ts',
    from: "{ ...change, output: '' }",
    to: 'change',
  },
];

/** The HTTP API. */
const routes: readonly Mutant[] = [
  {
    name: 'host-ends-like-domain',
    bug: 'the HTTP API accepts a Host that only ends with the letters of the DNS domain',
    test: 'test/agent/api/http/access/browser-check.test.ts',
    file: 'agent/api/http/access/browser-check.ts',
    from: 'dnsDomains.some((domain) => ',
    to: 'dnsDomains.some((domain: string) => name.endsWith(domain) || ',
  },
  {
    name: 'route-not-authorized',
    bug: 'a handler runs without the permission that its route names',
    test: 'test/agent/api/http/access/authorize.test.ts',
    file: 'agent/api/http/request-handler.ts',
    from: 'authorize(route.access, apiRequest, context);',
    to: '',
  },
];

export const accessMutants: readonly Mutant[] = [...callers, ...reads, ...checks, ...routes];
