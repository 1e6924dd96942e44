/** Prints tokens and policies as Consul does. */

import type { Policy, Token } from '../../api/http/consul/acl-schemas.ts';
import { printJson, type SharedOptions } from '../common-options.ts';
import { type Io, stripControlChars } from '../terminal.ts';

function lines(
  fields: ReadonlyArray<readonly [label: string, value: string | undefined]>,
  width: number,
): string {
  return fields
    .filter(([, value]) => value !== undefined)
    .map(([label, value]) => `${`${label}:`.padEnd(width)}${stripControlChars(value!)}\n`)
    .join('');
}

function listOf(title: string, items: readonly string[]): string {
  if (items.length === 0) return '';
  return `${title}:\n${items.map((item) => `   ${stripControlChars(item)}\n`).join('')}`;
}

export function formatToken(token: Token): string {
  const { Policies = [], Roles = [], ServiceIdentities = [], NodeIdentities = [] } = token;
  const fields = [
    ['ID', token.AccessorID],
    ['SecretID', token.SecretID],
    ['Description', token.Description],
    ['Local', String(token.Local)],
    ['Auth Method', token.AuthMethod],
    ['Create Time', token.CreateTime],
    ['Expiration Time', token.ExpirationTime],
  ] as const;
  return [
    lines(fields, 18),
    listOf(
      'Policies',
      Policies.map(({ ID, Name }) => `${ID} - ${Name}`),
    ),
    listOf(
      'Roles',
      Roles.map(({ ID, Name }) => `${ID} - ${Name}`),
    ),
    listOf(
      'Service Identities',
      ServiceIdentities.map(({ ServiceName }) => ServiceName),
    ),
    listOf(
      'Node Identities',
      NodeIdentities.map(({ NodeName, Datacenter }) => `${NodeName} (Datacenter: ${Datacenter})`),
    ),
  ].join('');
}

export async function printToken(token: Token, options: SharedOptions, io: Io): Promise<void> {
  if (options.format === 'json') return printJson(io, token);
  await io.print(formatToken(token));
}

export async function printPolicy(policy: Policy, options: SharedOptions, io: Io): Promise<void> {
  if (options.format === 'json') return printJson(io, policy);
  const fields = [
    ['ID', policy.ID],
    ['Name', policy.Name],
    ['Description', policy.Description],
    ['Datacenters', (policy.Datacenters ?? []).join(', ')],
  ] as const;
  const rules = policy.Rules.split('\n').map(stripControlChars).join('\n');
  await io.print(`${lines(fields, 14)}Rules:\n${rules}\n`);
}
