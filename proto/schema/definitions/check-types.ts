/**
 * The list of all check types. To add a type, write its schema and an implementation in `checks/types`, and
 * add it both to this list and to the list of implementations.
 */
import * as host from './host-checks.ts';
import { kubernetes } from './kubernetes-check.ts';
import * as network from './network-checks.ts';
import * as program from './program-checks.ts';
import { snmp } from './snmp-check.ts';

/**
 * The schemas in order of precedence. If a definition has keys of several types, the type that comes first in
 * this list applies, as in Consul.
 */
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
  program.container,
  kubernetes,
  host.disk,
  host.memory,
  host.load,
  host.bond,
  host.listeners,
  host.listening,
  host.processes,
  host.fileAge,
  host.clock,
] as const;

/**
 * Placeholder for a check that the agent does not run. Users cannot define a check of this type.
 */
interface RefusedSpec {
  readonly type: 'refused';
  readonly reason: string;
  /** For a check of the agent's own files: the files of its secrets that the agent could not read. */
  readonly secretFiles?: readonly string[];
}

/** The part of a definition that depends on the check type. */
export type CheckSpec = (ReturnType<(typeof checkTypeSchemas)[number]['spec']> | RefusedSpec) & {
  /**
   * Set by the agent if the check comes from `rollcall apply`. `secrets` holds the values of the files and
   * variables that the definition refers to. `isRestricted` is as in `FleetCheckDefinition`.
   */
  readonly applied?: { readonly secrets: readonly string[]; readonly isRestricted?: true };
};
export type CheckTypeName = CheckSpec['type'];
export type SpecOf<Name extends CheckTypeName> = Extract<CheckSpec, { type: Name }>;
