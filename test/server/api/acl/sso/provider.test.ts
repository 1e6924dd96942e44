import { expect, test } from 'vitest';
import { Provider } from '../../../../../server/api/acl/sso/provider.ts';
import { oidcOf } from '../fixtures.ts';

function discoverEntra(tenant: string, tenantInMetadata: string) {
  const issuerOf = (name: string) => `https://login.microsoftonline.com/${name}/v2.0`;
  const issuer = issuerOf(tenant);
  const metadata = {
    issuer: issuerOf(tenantInMetadata),
    authorization_endpoint: issuer,
    token_endpoint: issuer,
  };
  return Provider.discover({ ...oidcOf(), issuer }, async () => ({
    status: 200,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(metadata),
  }));
}

test('an issuer of Entra ID must name one tenant', async () => {
  await expect(discoverEntra('common', '{tenantid}')).rejects.toThrow('accounts of all organizations');
  await expect(discoverEntra('example.com', '1234')).resolves.toBeInstanceOf(Provider);
});
