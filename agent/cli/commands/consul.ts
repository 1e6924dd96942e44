/** `rollcall consul …`: the steps of docs/how-to/moving-from-consul.md. */
import { Command } from 'commander';
import { withoutLeadingSlash } from '../../../proto/schema/kv.ts';
import { collect } from '../common-options.ts';
import { connect, withClusters } from '../consul/clusters.ts';
import { compare } from '../consul/compare.ts';
import { copyAcl } from '../consul/copy-acl.ts';
import { copyConfig } from '../consul/copy-config.ts';
import { copyKeys } from '../consul/keys.ts';
import { defaultConfigDir } from '../enrollment/own-address.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';

export function command(io: Io): Command {
  const consul = new Command();
  consul
    .command('copy-config')
    .description("Write the services, checks and DNS settings of this host's Consul to consul.yaml.")
    .argument('[path]', "Consul's configuration file or directory", '/etc/consul.d')
    .option('-c, --config <folder>', 'configuration directory of rollcall', defaultConfigDir)
    .action((path, options) => copyConfig(path, options.config, io));
  withClusters(consul.command('copy-acl'))
    .description("Copy Consul's policies, roles and tokens, with their secrets.")
    .option(
      '--include <id>',
      'also copy this token, although it has more rights in rollcall than in Consul (repeatable)',
      collect,
    )
    .action(async (options) => copyAcl(await connect(options, io), options.include ?? [], io));
  withClusters(consul.command('copy-keys'))
    .description("Copy Consul's keys with a prefix, except locked ones.")
    .argument('<prefix>', 'prefix, or / for all keys')
    .option('--delete', 'also delete the keys with this prefix that the source lacks')
    .option('--back', 'copy from rollcall to Consul')
    .action(async (prefix: string, options) => {
      // An unset variable in a shell script must not overwrite all keys.
      if (prefix === '') throw new Exit(exitUsage, 'the prefix must not be empty; / copies all keys');
      await copyKeys(await connect(options, io), withoutLeadingSlash(prefix), options, io);
    });
  withClusters(consul.command('compare'))
    .description('List the instances, checks and keys that differ. Exits with 1 if there are any.')
    .action(async (options) => compare(await connect(options, io), io));
  return consul;
}
