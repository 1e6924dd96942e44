/**
 * The `Definition` of a check in the catalog. It comes from API clients and agents, and the state machine
 * reads it, so only known keys with known types are kept. A value that made the state machine throw would
 * crash every server, and crash it again on each restart. Unknown keys are dropped and not refused, because a
 * newer agent may send them, and its checks must still be recorded.
 */

import * as z from 'zod';
import { boundedMap } from './bounded.ts';
import { maintenanceMsMax } from './limits.ts';

/**
 * Limits on the labels and dependencies of one check. A check from `rollcall apply` can have 32 labels and 64
 * dependencies of its own, and can inherit the same numbers again from its service or from the agentless node
 * (target) that it checks.
 */
const labelsMax = 128;
const dependenciesMax = 256;
const headersMax = 256;

const text = z.string().max(65_536).optional();
const texts = z.array(z.string().max(65_536)).max(256);
const flag = z.boolean().optional();

function mapOf<Value extends z.ZodType>(value: Value, keysMax: number) {
  return boundedMap(value, keysMax).optional();
}

export const catalogDefinition = z.object({
  // These keys are Consul's. rollcall only stores them, for programs such as consul-esm.
  HTTP: text,
  Header: mapOf(texts, headersMax),
  Method: text,
  Body: text,
  DisableRedirects: flag,
  TLSServerName: text,
  TLSSkipVerify: flag,
  TCP: text,
  TCPUseTLS: flag,
  UDP: text,
  H2PING: text,
  H2PingUseTLS: flag,
  GRPC: text,
  GRPCUseTLS: flag,
  OSService: text,
  ScriptArgs: texts.optional(),
  DockerContainerID: text,
  Shell: text,
  AliasNode: text,
  AliasService: text,
  SessionName: text,
  OutputMaxSize: z.int().optional(),
  // Durations, such as `10s`. An agent sets `Interval` while a check is critical that had last worked over a
  // minute before.
  Interval: text,
  Timeout: text,
  TTL: text,
  DeregisterCriticalServiceAfter: text,
  // These keys are rollcall's; see `check-labels.ts`.
  StartPeriodMs: z.number().nonnegative().optional(),
  AffectsDiscovery: flag,
  Scheduled: flag,
  /**
   * On the maintenance check of an agent: when the maintenance ends by itself. `UntilMs` is in Unix
   * milliseconds on the clock of the agent, and changes when that clock is set. `ID` changes only when
   * somebody enables the maintenance again.
   */
  TimeLimit: z
    .object({ ID: z.int(), DurationMs: z.int().positive().max(maintenanceMsMax), UntilMs: z.int() })
    .optional(),
  /**
   * True if the check is a fleet check: one that `rollcall apply` has stored for many hosts, not one from the
   * agent's own configuration.
   */
  FleetCheck: flag,
  /**
   * True if the host's administrator has defined this check, and a fleet check with its id therefore does not
   * run.
   */
  OverridesFleetCheck: flag,
  /**
   * True for a default check of the package, for a fleet check that replaces a default check, and for their
   * items.
   */
  HasDefault: flag,
  /**
   * On the warning that a host refuses a fleet check and runs its default check instead: the id of the fleet
   * check.
   */
  RefusedFleetCheck: text,
  /**
   * On the check of a failing mount, unit or container: the id of the check whose pattern found that item.
   */
  ItemOf: text,
  Labels: mapOf(z.string().max(4_096), labelsMax),
  DependsOn: z
    .array(z.object({ Node: text, Service: text, Check: text }))
    .max(dependenciesMax)
    .optional(),
});
export type CatalogDefinition = z.infer<typeof catalogDefinition>;
