/** Tokens, policies and roles in the JSON form of Consul. */
import { createHash } from 'node:crypto';
import type { RpcCalls } from '../../../../proto/rpc/rpc.ts';
import type { AclRole, OidcSettings } from '../../../../proto/schema/acl.ts';
import type { OidcConfig } from './acl-login-schemas.ts';
import type { ListedPolicy, Policy, Role, Token } from './acl-schemas.ts';

type AclList = RpcCalls['acl.list']['answer'];
export type TokenRow = AclList['tokens'][number];
export type PolicyRow = AclList['policies'][number];

/** Returns `{ [key]: list }`, or an empty object if the list is empty, because Consul omits empty lists. */
function shownIfFilled(key: string, list: readonly unknown[]): Record<string, unknown> {
  return list.length === 0 ? {} : { [key]: list };
}

/** The policies and roles that tokens and roles refer to by id. */
type Linked = Pick<AclList, 'policies' | 'roles'>;

function shapeLinks(ids: readonly string[], rows: Linked[keyof Linked]) {
  return ids.map((id) => ({ ID: id, Name: rows.find((one) => one.id === id)?.name ?? '' }));
}

function shapeRights(row: TokenRow | AclRole, { policies }: Linked) {
  return {
    Description: row.description,
    ...shownIfFilled('Policies', shapeLinks(row.policyIds, policies)),
    ...shownIfFilled(
      'ServiceIdentities',
      row.serviceIdentities.map(({ name, datacenters }) => ({
        ServiceName: name,
        ...shownIfFilled('Datacenters', datacenters),
      })),
    ),
    ...shownIfFilled(
      'NodeIdentities',
      row.nodeIdentities.map(({ name, datacenter }) => ({ NodeName: name, Datacenter: datacenter })),
    ),
  };
}

export function shapeRole(row: AclRole, linked: Linked): Role {
  const content = { Name: row.name, ...shapeRights(row, linked) };
  return { ID: row.id, ...content, ...shapeStored(row, content) };
}

/** Converts a token to Consul's JSON. If `secret` is null, `SecretID` is omitted, as in token lists. */
export function shapeToken(row: TokenRow, linked: Linked, secret: string | null): Token {
  const content = {
    ...shapeRights(row, linked),
    ...shownIfFilled('Roles', shapeLinks(row.roleIds ?? [], linked.roles)),
    Local: row.local,
    ...(row.login && { AuthMethod: row.login.authMethod }),
  };
  return {
    AccessorID: row.accessorId,
    ...(secret === null ? {} : { SecretID: secret }),
    ...content,
    ...(row.expiresWallMs === null ? {} : { ExpirationTime: new Date(row.expiresWallMs).toISOString() }),
    CreateTime: new Date(row.createdWallMs).toISOString(),
    ...shapeStored(row, content),
  };
}

export function shapePolicy({ id, name, description, rules, datacenters, ...row }: PolicyRow): Policy {
  return {
    ID: id,
    Name: name,
    Description: description,
    Rules: rules,
    ...shownIfFilled('Datacenters', datacenters),
    ...shapeStored(row, [name, description, rules, datacenters]),
  };
}

export function shapeListedPolicy(row: PolicyRow): ListedPolicy {
  const { Rules: _, ...shown } = shapePolicy(row);
  return { ...shown, Datacenters: row.datacenters.length === 0 ? null : row.datacenters };
}

export function shapeOidc(oidc: OidcSettings): OidcConfig {
  return {
    OIDCDiscoveryURL: oidc.issuer,
    OIDCDiscoveryCACert: oidc.caPem,
    OIDCClientID: oidc.clientId,
    OIDCScopes: oidc.scopes,
    ClientAuth: oidc.clientAuth,
    GroupsClaim: oidc.groupsClaim,
    TrustEmail: oidc.trustsEmail,
  };
}

function shapeStored(row: Pick<AclRole, 'createIndex' | 'modifyIndex'>, content: unknown) {
  const Hash = createHash('sha256').update(JSON.stringify(content)).digest('base64');
  return { Hash, CreateIndex: row.createIndex, ModifyIndex: row.modifyIndex };
}
