/**
 * Definitions of checks and services: types, validation for files and the HTTP API, and JSON Schema
 * (`z.toJSONSchema(checkInput, { io: 'input' })`).
 */
export {
  type CheckDefinition,
  checkInput,
  parseCheckDefinition,
} from './definitions/check.ts';
export type { CheckSpec, CheckTypeName, SpecOf } from './definitions/check-types.ts';
export type { DecodeOptions } from './definitions/decode.ts';
export type { TlsSettings } from './definitions/fields.ts';
export type { HttpAssertion, JsonExpectation, StatusRange } from './definitions/http-assertion.ts';
export type { IpVersion } from './definitions/ip-version.ts';
export type { StarttlsProtocol } from './definitions/network-checks.ts';
export type { DefinitionProblem, ParsedDefinition } from './definitions/problem.ts';
export { parseServiceDefinition, type ServiceDefinition, serviceInput } from './definitions/service.ts';
export type { SnmpCredentials } from './definitions/snmp-check.ts';
