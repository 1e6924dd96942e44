import { expect, test } from 'vitest';
import type { AgentConfig } from '../../../../agent/config/agent-config.ts';
import { examineCertificates } from '../../../../agent/run/doctor/certificates.ts';
import { critical, passing, warning } from '../../../../proto/schema/doctor-finding.ts';
import { issue } from '../../../checks/host/certificate-authority.ts';

const notRenewed = expect.stringMatching(/^cert expired on .* and was not renewed yet/);
const validCa = expect.stringMatching(/^ca is valid for/);

test.each([
  ['passing', passing('The clock is right.'), [notRenewed, validCa]],
  ['warning', warning('The clock is 3 s ahead.', ''), [notRenewed, validCa]],
  ['critical', critical('The clock is 400 days ahead.', ''), [validCa]],
])('an enrolled host whose certificate seems expired, while its clock is %s', async (_, clock, expected) => {
  const issuer = await issue({ name: 'CA', days: [-400, 3_000], isAuthority: true });
  const { cert, key } = await issue({ name: 'till-1', days: [-400, -35], issuer });
  const files: Record<string, string> = { ca: issuer.cert, cert, key };
  const config = {
    acl: null,
    https: null,
    tls: { caFile: 'ca', caPath: '', certFile: 'cert', keyFile: 'key', mayBeExpired: true },
    enrollment: { directory: '/var/lib/rollcall' },
    configPaths: [],
  } as unknown as AgentConfig;
  const results = await examineCertificates(config, async (path) => files[path]!, [clock]);
  expect(results.map(({ Message }) => Message)).toEqual(expected);
});
