/** Finds the schema of each type in `check-type-table.ts` among the exports of the files below. */
import { type DefinedTypeName, definedTypeNames } from '../check-type-table.ts';
import * as host from './host-checks.ts';
import * as kubernetes from './kubernetes-check.ts';
import * as network from './network-checks.ts';
import * as program from './program-checks.ts';
import * as snmp from './snmp-check.ts';

const exported = { ...host, ...kubernetes, ...network, ...program, ...snmp };
type Schema = Extract<(typeof exported)[keyof typeof exported], { chosenBy: unknown }>;

/** The compiler names a type here that is in the table, and has no schema. */
const schemas: { [Name in DefinedTypeName]: Schema } = Object.fromEntries(
  Object.values(exported).flatMap((each) => ('chosenBy' in each ? [[each.type, each]] : [])),
) as { [Name in Schema['type']]: Schema };

/** The schemas in the order of the table, which is their precedence. */
export const checkTypeSchemas: readonly Schema[] = definedTypeNames.map((name) => schemas[name]);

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
