/**
 * The policies behind `--viewer`, `--allow` and similar options of `rollcall acl token`. They are
 * ordinary policies, which the command creates when a token first needs them, so that nobody has to write
 * rules for the common cases.
 */
import { createHash } from 'node:crypto';
import { type Resource, resources, unnamedResources } from '../../../proto/acl/permission.ts';
import { rolePolicy, rule } from '../../../proto/acl/roles.ts';
import { isCursorName } from '../../../proto/schema/cursor-name.ts';
import { type Api, HttpError } from '../http-api.ts';
import { Exit, exitFailed, exitUsage } from '../terminal.ts';

export interface GeneratedPolicyOptions {
  readonly viewer?: boolean;
  readonly reviewer?: boolean;
  readonly editor?: boolean;
  readonly operator?: boolean;
  /** The name of the subscriber's cursor. */
  readonly subscriber?: string;
  /** The names of the cron jobs whose runs the token may report. */
  readonly cronJob?: readonly string[];
  /** Permissions such as `operator:write`, `node:write=web-1` or `key:read=shop/*`. */
  readonly allow?: readonly string[];
}

export interface GeneratedPolicy {
  readonly Name: string;
  readonly Description: string;
  readonly Rules: string;
}

/** Returns the policies that the options ask for. Throws `Exit` if an option is invalid. */
export function generatePolicies({
  viewer,
  reviewer,
  editor,
  operator,
  subscriber,
  cronJob = [],
  allow = [],
}: GeneratedPolicyOptions): GeneratedPolicy[] {
  const readAll = (resource: Resource) => rule(resource, 'read', '', true);
  const policies = allow.map((text) => policy(`allow ${text}`, [ruleOfAllow(text)]));
  if (viewer) policies.push(rolePolicy('viewer'));
  if (reviewer) policies.push(rolePolicy('reviewer'));
  if (editor) policies.push(rolePolicy('editor'));
  if (operator) policies.push(rolePolicy('operator'));
  if (subscriber !== undefined) {
    if (!isCursorName(subscriber))
      throw new Exit(exitUsage, '--subscriber: the name of a cursor has 1 to 128 characters');
    const rules = [readAll('node'), readAll('service'), rule('cursor', 'write', subscriber, false)];
    policies.push(policy(`subscriber ${subscriber}`, rules));
  }
  for (const name of cronJob) {
    if (!/^[\w.-]+$/.test(name))
      throw new Exit(
        exitUsage,
        "--cron-job takes the name of one job. For many, use --allow 'cron_job:write=PREFIX*'",
      );
    policies.push(policy(`cron-job ${name}`, [rule('cron_job', 'write', name, false)]));
  }
  return policies;
}

/**
 * Creates those of the policies that do not exist yet. Rejects with `Exit` if one exists with other rules,
 * because a token would then get other rights than its option promises.
 */
export async function ensurePolicies(api: Api, policies: readonly GeneratedPolicy[]): Promise<void> {
  for (const wanted of policies) {
    // Create first and look afterwards, so that two commands at the same time both succeed.
    try {
      await api.put('/v1/acl/policy', {}, JSON.stringify(wanted));
    } catch (error) {
      if (!(error instanceof HttpError && error.errorCode === 'BAD_REQUEST')) throw error;
      const { Name, Rules } = wanted;
      // The request is invalid if the name is taken. Without such a policy, it was refused for another reason.
      const known = await api.json(`/v1/acl/policy/name/${Name}`).catch(() => Promise.reject(error));
      if (known.Rules === Rules) continue;
      const text = `the policy "${Name}" exists with other rules: use it with --policy-name ${Name}, or delete it with \`rollcall acl policy delete --name ${Name}\``;
      throw new Exit(exitFailed, text);
    }
  }
}

/**
 * Names a policy after its option: `subscriber pager` becomes `subscriber-pager`. If the option has
 * characters that the name of a policy may not have, a hash keeps the names apart, for example those for the
 * cursors `a.b` and `a/b`.
 */
function policy(option: string, rules: readonly string[]): GeneratedPolicy {
  const name = option.replace(' ', '-');
  const plain = name.replace(/[^\w-]+/g, '-').slice(0, 100);
  const hash = createHash('sha256').update(option).digest('hex').slice(0, 8);
  return {
    Name: plain === name ? name : `${plain.replace(/-$/, '')}-${hash}`,
    Description: `Created for --${option.slice(0, 200)}`,
    Rules: rules.join('\n'),
  };
}

function ruleOfAllow(text: string): string {
  const [, word, access = '', name] = /^(\w+):(read|write)(?:=(.+))?$/.exec(text) ?? [];
  const resource = resources.find((known) => known === word);
  const wrong = (reason: string) => new Exit(exitUsage, `--allow ${text}: ${reason}`);
  if (resource === undefined)
    throw wrong(`write RESOURCE:read or RESOURCE:write. The resources are ${resources.join(', ')}`);
  if (unnamedResources.has(resource)) {
    if (name !== undefined) throw wrong(`${resource} takes no name`);
    return rule(resource, access, '', true);
  }
  if (name === undefined) throw wrong(`add =NAME, =PREFIX* or =*, as in '${text}=*'`);
  if (name.slice(0, -1).includes('*')) throw wrong('* may only be at the end of the name');
  return rule(resource, access, name.replace(/\*$/, ''), name.endsWith('*'));
}
