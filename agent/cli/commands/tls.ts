/**
 * `rollcall tls …`: creates a certificate authority (CA) and certificates for the `tls` block of the
 * configuration.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { access, readFile, rm, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { fullDiskText, messageOf } from '../../../proto/errors.ts';
import { serverNameOf } from '../../../proto/rpc/tls.ts';
import {
  type CertificateAuthority,
  createCa,
  issueCertificate,
  type KeyPair,
} from '../../link/enrollment/x509.ts';
import { collect, wholeNumber } from '../common-options.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';

interface CertOptions {
  readonly server?: boolean;
  readonly client?: boolean;
  readonly dc: string;
  readonly days: number;
  readonly ca: string;
  readonly key: string;
  readonly additionalDnsname?: readonly string[];
  readonly additionalIpaddress?: readonly string[];
  readonly dir: string;
}

const caDays = 1_825;
const certificateDays = 365;
const caFile = 'rollcall-agent-ca.pem';
const caKeyFile = 'rollcall-agent-ca-key.pem';
/** Limit for the number N in the file names of certificates, such as `dc1-server-rollcall-N.pem`. */
const numberMax = 10_000;

export function command(io: Io): Command {
  const tls = new Command();
  const authority = tls.command('ca').description('Manage the certificate authority (CA) of a cluster.');
  authority
    .command('create')
    .description(`Create ${caFile} and its private key. Do not copy the key to agents.`)
    .option('--days <number>', 'days until it expires', days, caDays)
    .option('--dir <folder>', 'output directory', '.')
    .action(async (options: { days: number; dir: string }) => {
      const cert = join(options.dir, caFile);
      const key = join(options.dir, caKeyFile);
      await write(io, { cert, key }, await createCa('rollcall agent CA', options.days));
    });
  const certificate = tls.command('cert').description('Manage the certificates of servers and agents.');
  certificate
    .command('create')
    .description('Create a certificate signed by the CA.')
    .option('--server', 'certificate for a server')
    .option('--client', 'certificate for a client agent')
    .option('--dc <name>', 'datacenter of the server', 'dc1')
    .option('--days <number>', 'days until it expires', days, certificateDays)
    .option('--ca <file>', 'CA certificate', caFile)
    .option('--key <file>', 'private key of the CA', caKeyFile)
    .option('--additional-dnsname <name>', 'additional DNS name; repeatable', collect)
    .option('--additional-ipaddress <ip>', 'additional IP address; repeatable', ips)
    .option('--dir <folder>', 'output directory', '.')
    .action((options: CertOptions) => createCertificate(options, io));
  return tls;
}

async function createCertificate(options: CertOptions, io: Io): Promise<void> {
  if (options.server === options.client) throw new Exit(exitUsage, 'use either --server or --client');
  const authority = await readAuthority(options);
  const role = options.server ? 'server' : 'client';
  const name = options.server ? serverNameOf(options.dc) : `client.${options.dc}.rollcall`;
  const pair = await issueCertificate(authority, {
    commonName: name,
    days: options.days,
    dnsNames: [name, 'localhost', ...(options.additionalDnsname ?? [])],
    ipAddresses: ['127.0.0.1', ...(options.additionalIpaddress ?? [])],
    usages: options.server ? ['server', 'client'] : ['client'],
  });
  await write(io, await freeNames(join(options.dir, `${options.dc}-${role}-rollcall`)), pair);
}

async function readAuthority({ ca, key }: CertOptions): Promise<CertificateAuthority> {
  try {
    const authority = {
      cert: new X509Certificate(await readFile(ca)),
      key: createPrivateKey(await readFile(key)),
    };
    if (authority.key.asymmetricKeyDetails?.namedCurve !== 'prime256v1')
      throw new Error(`${key} is not a P-256 key`);
    if (!authority.cert.ca) throw new Error(`${ca} is not a CA certificate`);
    if (!authority.cert.checkPrivateKey(authority.key)) throw new Error(`${key} is not the key of ${ca}`);
    return authority;
  } catch (error) {
    const advice = 'create one with `rollcall tls ca create`, or set --ca and --key';
    throw new Exit(exitFailed, `cannot use the CA: ${messageOf(error)} (${advice})`);
  }
}

/**
 * Returns the first unused pair of file names. They are numbered as in Consul: `dc1-server-rollcall-0.pem`,
 * then `-1`, and so on.
 */
async function freeNames(prefix: string): Promise<{ cert: string; key: string }> {
  for (let number = 0; number < numberMax; number++) {
    const names = { cert: `${prefix}-${number}.pem`, key: `${prefix}-${number}-key.pem` };
    if (!(await exists(names.cert)) && !(await exists(names.key))) return names;
  }
  throw new Exit(exitFailed, `there are already ${numberMax} certificates ${prefix}-N.pem`);
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}

/**
 * Writes a certificate and its key. It never overwrites a file, because a cluster that loses its CA key can
 * get no more certificates.
 */
async function write(io: Io, names: { cert: string; key: string }, pair: KeyPair): Promise<void> {
  const begun = [names.key];
  try {
    await writeFile(names.key, pair.key, { flag: 'wx', mode: 0o600 });
    begun.push(names.cert);
    await writeFile(names.cert, pair.cert, { flag: 'wx', mode: 0o644 });
  } catch (error) {
    // A full disk leaves an empty file, which would make the next attempt fail. A file that was there
    // before causes another error.
    if (fullDiskText(error)) for (const path of begun) await rm(path, { force: true });
    throw new Exit(exitFailed, `cannot write: ${messageOf(error)}`);
  }
  await io.print(`Wrote ${names.cert}\nWrote ${names.key} (private key)\n`);
}

function days(text: string): number {
  const number = wholeNumber(text);
  if (number >= 1 && number <= 36_500) return number;
  throw new InvalidArgumentError('It must be between 1 and 36500 days.');
}

function ips(value: string, before?: readonly string[]): readonly string[] {
  if (isIP(value) === 0) throw new InvalidArgumentError('It must be an IP address.');
  return collect(value, before);
}
