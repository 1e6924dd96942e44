import { Authorizer } from '../../../proto/acl/authorizer.ts';
import { messageOf } from '../../../proto/errors.ts';
import { parseRules } from '../../api/acl/parse-rules.ts';
import type { Policy, Role, Token } from '../../api/http/consul/acl-schemas.ts';
import { Problems } from '../../config/problems.ts';
import { parseConfigText } from '../../config/sources/parse.ts';
import { toPlain } from '../../config/sources/source-tree.ts';
import type { Api } from '../http-api.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import { type Clusters, managementPolicy } from './clusters.ts';
import { dnsPolicy, expressTemplates, type WithTemplates } from './templated-policies.ts';

/** The resources that have an effect in both programs. Consul ignores their case, so `Key` must not be dropped. */
const sharedResource = /^(acl|keyring|operator|(agent|event|key|node|service|session)(_prefix)?)$/i;
/** rollcall has policies of these names, and Consul's `builtin/…` is no valid name. */
const takenName = /^(on-call|enrolled-hosts|viewer|editor|operator|builtin\/.*)$/;
const gainText = 'could store checks for all hosts and change who is notified. To allow that: --include';

/** rollcall, like Consul, creates no token with less than a minute left. The rest is for the request. */
const endsSoon = ({ ExpirationTime = '' }: Token) => Date.parse(ExpirationTime) - Date.now() < 65_000;

const copiedName = (name: string) => (takenName.test(name) ? `consul-${name.replace('/', '-')}` : name);

/**
 * Creates or updates Consul's policies, roles and tokens in rollcall, and prints what differs there. Deletes
 * nothing. `included` are the accessor ids of tokens to copy although they gain rights. Rejects with `Exit`
 * at the end if a copy has failed, and at the start if a token that was copied before would gain rights.
 */
export async function copyAcl({ consul, rollcall }: Clusters, included: readonly string[], io: Io) {
  const { policies, roles, tokens, gains } = await readAcl(consul);
  const isHeldBack = (token: Token) => gains(token) && !included.includes(token.AccessorID);
  const titleOf = ({ AccessorID, Description }: Token) => `Token ${AccessorID} (${Description})`;
  const known = new Map((await rollcall.json('/v1/acl/tokens')).map((token) => [token.AccessorID, token]));
  // Such a token would get the rights through its updated policy.
  for (const token of tokens.filter((each) => known.has(each.AccessorID) && isHeldBack(each)))
    throw new Exit(exitFailed, `Nothing was copied. ${titleOf(token)} ${gainText} ${token.AccessorID}`);

  const counts = { policy: 0, role: 0, token: 0, failed: 0 };
  const say = (line: string) => io.print(`${line}\n`);
  const put = (kind: 'policy' | 'role' | 'token', title: string, id: string | undefined, body: object) =>
    rollcall.put(`/v1/acl/${kind}${id ? `/${id}` : ''}`, {}, JSON.stringify(body)).then(
      () => counts[kind]++,
      (error) => say(`${title} could not be copied: ${messageOf(error)}`).then(() => counts.failed++),
    );
  const [self, ownSelf] = [await consul.json('/v1/agent/self'), await rollcall.json('/v1/agent/self')];
  const datacenters = { consul: String(self.Config.Datacenter), rollcall: String(ownSelf.Config.Datacenter) };
  const rightsOf = async (title: string, holder: (Role | Token) & WithTemplates) => {
    const { Policies = [], ServiceIdentities = [], NodeIdentities = [], Description } = holder;
    const templates = expressTemplates(holder, datacenters);
    for (const name of templates.others)
      await say(`${title} lacks the rights of the templated policy ${name}: give it a policy with them.`);
    counts.failed += Math.min(1, templates.others.length);
    const names = [
      ...Policies.map(({ Name }) => copiedName(Name)),
      ...(templates.needsDnsPolicy ? [dnsPolicy.Name] : []),
    ];
    return {
      Policies: names.map((Name) => ({ Name })),
      ServiceIdentities: [...ServiceIdentities, ...templates.ServiceIdentities],
      NodeIdentities: [...NodeIdentities, ...templates.NodeIdentities],
      Description,
    };
  };
  const [ownPolicies, ownRoles] = [
    await rollcall.json('/v1/acl/policies'),
    await rollcall.json('/v1/acl/roles'),
  ];
  for (const { Name: given, Description, Datacenters, Rules, leftOut } of policies) {
    const Name = copiedName(given);
    if (Name === managementPolicy) continue;
    if (Name !== given) await say(`Policy ${given} is called ${Name} in rollcall.`);
    for (const rule of leftOut) await say(`Policy ${given}: rollcall cannot express ${rule}`);
    const id = ownPolicies.find((own) => own.Name === Name)?.ID;
    await put('policy', `Policy ${given}`, id, { Name, Description, Datacenters, Rules });
  }
  if (
    [...roles, ...tokens].some((each) => expressTemplates(each as WithTemplates, datacenters).needsDnsPolicy)
  )
    await put(
      'policy',
      'Policy builtin/dns',
      ownPolicies.find(({ Name }) => Name === dnsPolicy.Name)?.ID,
      dnsPolicy,
    );
  for (const role of roles) {
    const id = ownRoles.find(({ Name }) => Name === role.Name)?.ID;
    await put('role', `Role ${role.Name}`, id, {
      Name: role.Name,
      ...(await rightsOf(`Role ${role.Name}`, role)),
    });
  }
  for (const token of tokens) {
    const { AccessorID, SecretID, Name, Local, ExpirationTime } = token;
    if (token.Rules) await say(`${titleOf(token)} is not copied: its rules are from before Consul 1.4.`);
    else if (endsSoon(token))
      await say(`${titleOf(token)} is not copied: it expires in about a minute or less.`);
    else if (isHeldBack(token)) await say(`${titleOf(token)} is not copied: it ${gainText} ${AccessorID}`);
    else {
      const Roles = token.Roles?.map(({ Name }) => ({ Name }));
      const body = {
        AccessorID,
        SecretID,
        Name,
        Local,
        ExpirationTime,
        Roles,
        ...(await rightsOf(titleOf(token), token)),
      };
      // Keep what `rollcall acl token update --allow` has added.
      body.Policies.push(
        ...(known.get(AccessorID)?.Policies ?? []).filter(({ Name }) => /^allow-.*-[\da-f]{8}$/.test(Name)),
      );
      await put('token', titleOf(token), known.get(AccessorID)?.AccessorID, body);
    }
  }
  for (const { Name } of await consul.json('/v1/acl/auth-methods'))
    await say(`Auth method ${Name} is not copied, nor are the tokens of its logins.`);
  const { ACLDefaultPolicy, ACLResolverSettings, ACLEnableKeyListPolicy } = self.DebugConfig ?? {};
  // Newer versions of Consul have moved the setting. Warn also if it is in neither place.
  if ((Object(ACLResolverSettings).ACLDefaultPolicy ?? ACLDefaultPolicy) !== 'deny')
    await say('rollcall denies what no rule allows, so tokens may need more rules.');
  if (ACLEnableKeyListPolicy)
    await say('rollcall cannot express enable_key_list_policy: who reads keys can list them.');
  await say(`Copied policies: ${counts.policy}, roles: ${counts.role}, tokens: ${counts.token}`);
  if (counts.failed > 0)
    throw new Exit(exitFailed, `copies that have failed or lack rights: ${counts.failed}`);
}

/** Consul's lists lack the rules and the secrets, so each policy and token needs its own request. */
async function readAcl(consul: Api) {
  const policies: ReturnType<typeof withSharedRules>[] = [];
  for (const { ID } of await consul.json('/v1/acl/policies'))
    policies.push(withSharedRules(await consul.json(`/v1/acl/policy/${ID}`)));
  const tokens: Array<Token & { Rules?: string; Name?: string }> = [];
  for (const listed of await consul.json('/v1/acl/tokens')) {
    // Consul refuses to read a token that has expired since it was listed.
    if (!listed.AuthMethod)
      tokens.push(endsSoon(listed) ? listed : await consul.json(`/v1/acl/token/${listed.AccessorID}`));
  }
  const roles = await consul.json('/v1/acl/roles');
  /** A token with `acl:write` can give itself `operator:write`. */
  const gains = ({ Policies = [], Roles = [] }: Token) => {
    const ofRoles = roles.flatMap((role) => (Roles.some(({ ID }) => ID === role.ID) && role.Policies) || []);
    const rules = [...Policies, ...ofRoles].flatMap(
      ({ ID }) => policies.find((each) => each.ID === ID)?.rules ?? [],
    );
    const rights = new Authorizer(rules, 'deny');
    return rights.allows('operator:write', '') || rights.allows('acl:write', '');
  };
  return { policies, roles, tokens, gains };
}

/** Removes the rules that have no effect in rollcall. Without such rules, the text keeps its comments. */
function withSharedRules(policy: Policy) {
  const tree = parseConfigText('rules.hcl', policy.Rules, new Problems());
  const all = Object.entries((tree && toPlain(tree)) ?? {});
  const shared = Object.fromEntries(all.filter(([key]) => sharedResource.test(key)));
  const leftOut = all
    .filter(([key]) => !(key in shared))
    .map(([key, rule]) => `${key} ${JSON.stringify(rule)}`);
  const Rules = leftOut.length > 0 ? JSON.stringify(shared, null, 2) : policy.Rules;
  if (JSON.stringify(shared).includes('"intentions":')) leftOut.push('the intentions of its services');
  try {
    return { ...policy, Rules, leftOut, rules: parseRules(Rules) };
  } catch {
    // The agent will refuse this policy with the same error, and then the tokens that name it.
    return { ...policy, Rules, leftOut, rules: [] };
  }
}
