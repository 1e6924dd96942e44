import { Authorizer } from '../../../proto/acl/authorizer.ts';
import { messageOf } from '../../../proto/errors.ts';
import type { PolicyRule } from '../../../proto/schema/acl.ts';
import { parseRules } from '../../api/acl/parse-rules.ts';
import type { Role, Token } from '../../api/http/consul/acl-schemas.ts';
import { Problems } from '../../config/problems.ts';
import { parseConfigText } from '../../config/sources/parse.ts';
import { toPlain, without } from '../../config/sources/source-tree.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { type Clusters, managementPolicy } from './clusters.ts';

/** The resources that have an effect in both programs. */
const sharedResource = /^(acl|keyring|operator|(agent|event|key|node|service|session)(_prefix)?)$/;

/** rollcall has policies of these names, and Consul's `builtin/…` is no valid name. */
const copiedName = (name: string) =>
  /^(on-call|enrolled-hosts|viewer|editor|operator|builtin\/.*)$/.test(name)
    ? `consul-${name.replace('/', '-')}`
    : name;

/**
 * Creates or updates Consul's policies, roles and tokens in rollcall, and prints what differs there. Deletes
 * nothing. `included` are the accessor ids of tokens to copy although they gain rights. Rejects with `Exit` at
 * the end if a copy has failed.
 */
export async function copyAcl({ consul, rollcall }: Clusters, included: readonly string[], io: Io) {
  const counts = { policy: 0, role: 0, token: 0, failed: 0 };
  const put = (kind: 'policy' | 'role' | 'token', title: string, id: string | undefined, body: object) =>
    rollcall.put(`/v1/acl/${kind}${id ? `/${id}` : ''}`, {}, JSON.stringify(body)).then(
      () => counts[kind]++,
      (error) => {
        counts.failed++;
        return io.print(`${title} could not be copied: ${messageOf(error)}\n`);
      },
    );
  const rightsOf = ({ Policies, ServiceIdentities, NodeIdentities, Description }: Role | Token) => {
    const links = Policies?.map(({ Name }) => ({ Name: copiedName(Name) }));
    return { Policies: links, ServiceIdentities, NodeIdentities, Description };
  };
  /** The parsed rules, by the id that a policy or role has in Consul. */
  const rules = new Map<string, PolicyRule[]>();
  const rulesOf = (links: Token['Policies'] = []) => links.flatMap(({ ID }) => rules.get(ID) ?? []);

  const policies = await rollcall.json('/v1/acl/policies');
  for (const { ID } of await consul.json('/v1/acl/policies')) {
    const { Name: given, Description, Datacenters, Rules: text } = await consul.json(`/v1/acl/policy/${ID}`);
    const [Name, { Rules, leftOut }] = [copiedName(given), sharedRules(text)];
    rules.set(
      ID,
      await Promise.resolve(Rules)
        .then(parseRules)
        .catch(() => []),
    );
    if (Name === managementPolicy) continue;
    if (Name !== given) await io.print(`Policy ${given} is called ${Name} in rollcall.\n`);
    for (const rule of leftOut) await io.print(`Policy ${given}: rollcall cannot express ${rule}\n`);
    const id = policies.find((policy) => policy.Name === Name)?.ID;
    await put('policy', `Policy ${given}`, id, { Name, Description, Datacenters, Rules });
  }
  const roles = await rollcall.json('/v1/acl/roles');
  for (const role of await consul.json('/v1/acl/roles')) {
    rules.set(role.ID, rulesOf(role.Policies));
    const id = roles.find(({ Name }) => Name === role.Name)?.ID;
    await put('role', `Role ${role.Name}`, id, { Name: role.Name, ...rightsOf(role) });
  }
  const known = new Set((await rollcall.json('/v1/acl/tokens')).map(({ AccessorID }) => AccessorID));
  for (const { AccessorID: id, AuthMethod } of await consul.json('/v1/acl/tokens')) {
    if (AuthMethod) continue;
    const token: Token & { Rules?: string } = await consul.json(`/v1/acl/token/${id}`);
    const title = `Token ${id} (${token.Description})`;
    const rights = new Authorizer([...rulesOf(token.Policies), ...rulesOf(token.Roles)], 'deny');
    const gain = (['operator:write', 'acl:write'] as const).find((right) => rights.allows(right, ''));
    if (token.Rules)
      await io.print(`${title} is not copied: it has rules in the syntax before Consul 1.4.\n`);
    else if (gain && !included.includes(id))
      await io.print(
        `${title} is not ${known.has(id) ? 'updated' : 'copied'}: with ${gain}, it could store checks for all hosts and change who is notified. To allow that: --include ${id}\n`,
      );
    else {
      const { SecretID, Local, ExpirationTime } = token;
      const Roles = token.Roles?.map(({ Name }) => ({ Name }));
      const body = { AccessorID: id, SecretID, Local, ExpirationTime, Roles, ...rightsOf(token) };
      await put('token', title, known.has(id) ? id : undefined, body);
    }
  }
  for (const { Name } of await consul.json('/v1/acl/auth-methods'))
    await io.print(`Auth method ${Name} is not copied, nor are the tokens of its logins.\n`);
  if ((await consul.json('/v1/agent/self')).DebugConfig.ACLDefaultPolicy === 'allow')
    await io.print(
      'Consul allows what no rule denies. That is not copied: add the rules that each token needs.\n',
    );
  await io.print(`Copied policies: ${counts.policy}, roles: ${counts.role}, tokens: ${counts.token}\n`);
  if (counts.failed > 0) throw new Exit(exitFailed, `copies that have failed: ${counts.failed}`);
}

/** Removes the rules that have no effect in rollcall. Without such rules, the text keeps its comments. */
function sharedRules(text: string): { Rules: string; leftOut: string[] } {
  const tree = parseConfigText('rules.hcl', text, new Problems());
  if (tree === undefined) return { Rules: text, leftOut: [] };
  const foreign = [...tree.entries].filter(([key]) => !sharedResource.test(key));
  const leftOut = foreign.map(([key, { value }]) => `${key} ${JSON.stringify(toPlain(value))}`);
  const intentions = /^[^#\n]*\bintentions\b/m.test(text) ? ['the intentions of its services'] : [];
  const rest = toPlain(
    without(
      tree,
      foreign.map(([key]) => [key]),
    ),
  );
  return {
    Rules: foreign.length > 0 ? JSON.stringify(rest, null, 2) : text,
    leftOut: [...leftOut, ...intentions],
  };
}
