/** All check types. A new type needs a schema, a file in `checks/types` and a line in both lists. */
import * as host from './host-checks.ts';
import * as network from './network-checks.ts';
import * as program from './program-checks.ts';
import { snmp } from './snmp-check.ts';

/** If a definition has keys of several types, the first one in this list applies, as in Consul. */
export const checkTypeSchemas = [
  program.docker,
  program.script,
  network.grpc,
  network.http,
  network.tcp,
  network.udp,
  network.h2ping,
  network.dns,
  network.tls,
  network.icmp,
  snmp,
  host.ttl,
  host.alias,
  program.osService,
  host.disk,
  host.memory,
  host.load,
  host.processes,
  host.fileAge,
  host.clock,
] as const;

/** No definition has this type: the agent puts it in the place of an applied check that it does not run. */
interface RefusedSpec {
  readonly type: 'refused';
  readonly reason: string;
}

/** The part of a definition that depends on the check type. */
export type CheckSpec = (ReturnType<(typeof checkTypeSchemas)[number]['spec']> | RefusedSpec) & {
  /** Set by the agent for a check from `rollcall apply`. `secrets` are the values of its references. */
  readonly applied?: { readonly secrets: readonly string[] };
};
export type CheckTypeName = CheckSpec['type'];
export type SpecOf<Name extends CheckTypeName> = Extract<CheckSpec, { type: Name }>;
