/** The roles of people. Each is a policy of that name, which `acl token create` and the web page attach. */
import { type Resource, unnamedResources } from './permission.ts';
import { viewedResources } from './refusal-advice.ts';

/** What a role may write. The policy `on-call` is built in, and these are created when they are first used. */
const written = {
  viewer: [],
  reviewer: [],
  editor: ['oncall', 'editor'],
  // With `node:write`, an operator could register any check on any host, whatever that host allows.
  operator: ['oncall', 'operator'],
} as const;
export type GeneratedRole = keyof typeof written;

export function rolePolicy(role: GeneratedRole, writes: readonly Resource[] = written[role]) {
  const rules = [
    ...viewedResources.filter((each) => !writes.includes(each)).map((each) => rule(each, 'read', '', true)),
    ...(role === 'reviewer' ? [rule('definitions', 'read', '', true)] : []),
    ...writes.map((each) => rule(each, 'write', '', true)),
  ];
  return { Name: role, Description: `Created for --${role}`, Rules: rules.join('\n') };
}

export function rule(resource: Resource, access: string, name: string, isPrefix: boolean): string {
  if (unnamedResources.has(resource)) return `${resource} = "${access}"`;
  return `${resource}${isPrefix ? '_prefix' : ''} ${JSON.stringify(name)} { policy = "${access}" }`;
}
