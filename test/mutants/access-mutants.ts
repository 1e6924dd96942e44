/** Bugs in access control. Each one names the test file that must find it. */
import type { Mutant } from './mutant.ts';

/** Who is calling, and which RPC methods it may call. */
const callers: readonly Mutant[] = [];

/** What a token may read. */
const reads: readonly Mutant[] = [];

/** Reserved checks, and what gossip may cause and carry. */
const checks: readonly Mutant[] = [
  {
    name: 'reserved-id-registered',
    bug: 'a service token registers `_node_maintenance`',
    test: 'test/agent/acl/built-in-checks.test.ts',
    file: 'proto/schema/definitions/check.ts',
    from: 'if (isReservedCheckId(id))',
    to: 'if (false)',
  },
  {
    name: 'reserved-id-without-node-write',
    bug: 'a service token writes reserved ids to the catalog',
    test: 'test/agent/acl/built-in-checks.test.ts',
    file: 'server/catalog/reserved-writes.ts',
    from: 'return isReservedServiceId(serviceId) || checkIds.some(isReservedCheckId);',
    to: 'return false;',
  },
  {
    name: 'forged-maintenance-type',
    bug: 'any check may have the type `maintenance`',
    test: 'test/server/fsm/commands/full-sync.test.ts',
    file: 'proto/schema/built-in-checks.ts',
    from: "type === 'maintenance' && !isMaintenanceId(id)",
    to: 'false',
  },
  {
    name: 'stall-not-verified',
    bug: 'a gossip event writes a critical check',
    test: 'test/server/leader/agent-watch.test.ts',
    file: 'server/leader/agent-watch.ts',
    from: '!isStalled || ',
    to: '',
  },
  {
    name: 'output-in-gossip',
    bug: 'gossip carries outputs despite access control',
    test: 'test/agent/acl/built-in-checks.test.ts',
    file: 'agent/gossip-events/gossip-events.ts',
    from: "{ ...change, output: '' }",
    to: 'change',
  },
];

/** The HTTP API. */
const routes: readonly Mutant[] = [
  {
    name: 'host-ends-like-domain',
    bug: 'the HTTP API accepts a Host that only ends with the letters of the DNS domain',
    test: 'test/agent/http/access/browser-check.test.ts',
    file: 'agent/http/access/browser-check.ts',
    from: 'dnsDomains.some((domain) => ',
    to: 'dnsDomains.some((domain) => name.endsWith(domain) || ',
  },
  {
    name: 'route-not-authorized',
    bug: 'a handler runs without the permission that its route names',
    test: 'test/agent/http/access/authorize.test.ts',
    file: 'agent/http/request-handler.ts',
    from: 'authorize(needed, request, context);',
    to: '',
  },
];

export const accessMutants: readonly Mutant[] = [...callers, ...reads, ...checks, ...routes];
