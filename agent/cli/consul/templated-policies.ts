/** Expresses Consul's templated policies with the identities and policies that rollcall has. */
import type { Role } from '../../api/http/consul/acl-schemas.ts';

interface TemplatedPolicy {
  readonly TemplateName: string;
  /** Consul's servers write `name`, and its documents `Name`. */
  readonly TemplateVariables?: { readonly name?: string; readonly Name?: string };
  readonly Datacenters?: readonly string[] | null;
}

export interface WithTemplates {
  readonly TemplatedPolicies?: readonly TemplatedPolicy[] | null;
}

/** Stands for `builtin/dns`, without its rule for prepared queries. */
export const dnsPolicy = {
  Name: 'consul-builtin-dns',
  Description: "Consul's templated policy builtin/dns",
  Rules: 'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" }\n',
} as const;

interface Expressed extends Required<Pick<Role, 'ServiceIdentities' | 'NodeIdentities'>> {
  readonly needsDnsPolicy: boolean;
  /** The names of the templates that rollcall cannot express. */
  readonly others: readonly string[];
}

/** Leaves out the templates that are limited to other datacenters than Consul's own. */
export function expressTemplates(
  { TemplatedPolicies }: WithTemplates,
  datacenters: Readonly<Record<'consul' | 'rollcall', string>>,
): Expressed {
  const valid = (TemplatedPolicies ?? []).filter(
    ({ Datacenters }) => !Datacenters?.length || Datacenters.includes(datacenters.consul),
  );
  const namesOf = (template: string) =>
    valid
      .filter(({ TemplateName }) => TemplateName === template)
      .map(({ TemplateVariables }) => TemplateVariables?.name ?? TemplateVariables?.Name ?? '');
  return {
    ServiceIdentities: namesOf('builtin/service').map((ServiceName) => ({ ServiceName })),
    NodeIdentities: namesOf('builtin/node').map((NodeName) => ({
      NodeName,
      Datacenter: datacenters.rollcall,
    })),
    needsDnsPolicy: namesOf('builtin/dns').length > 0,
    others: valid
      .map(({ TemplateName }) => TemplateName)
      .filter((name) => !/^builtin\/(service|node|dns)$/.test(name)),
  };
}
