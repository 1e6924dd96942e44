import { expect, test } from 'vitest';
import { buildProgram } from '../../../../agent/cli/program.ts';
import { rollcall, Terminal } from '../harness.ts';

const program = await buildProgram(new Terminal(), () => true);

test.each([
  ['silence web1 2h', 'rollcall silence add --node web1 --for 2h'],
  ['silence add web1 2h', 'rollcall silence add --node web1 --for 2h'],
  ['downtime web1/disk 1h', '--node web1 --check disk --for 1h'],
  ['silence --node web1', 'rollcall silence add'],
  ['silence add --duration 2h', 'Did you mean --for?'],
  ['silence ls', 'rollcall silence list'],
  ['silence rm 1', 'rollcall silence remove'],
  ['unmute web1', 'rollcall silence remove ID'],
  ['remove web1', 'rollcall force-leave web1'],
  ['remove host web1', 'rollcall force-leave web1'],
  ['node rm web1', 'rollcall force-leave web1'],
  ['leave web1', 'rollcall force-leave web1'],
  ['delete target blog', 'rollcall remove target blog'],
  ['targets rm blog', 'rollcall remove target blog'],
  ['delete cronjob backup', 'rollcall remove cron-job backup'],
  ['check delete disk', 'rollcall remove check disk'],
  ['remove service shop', 'rollcall retire shop'],
  ['delete receiver ops', 'rollcall remove receiver ops'],
  ['remove route ops', 'rollcall apply --prune'],
  ['notify remove ops', 'rollcall apply --prune'],
  ['add receiver ops', 'rollcall apply FILE'],
  ['cron run backup -- true', 'rollcall cron-jobs run NAME -- COMMAND'],
  ['add host web2', 'rollcall join-token create'],
  ['create target blog', 'rollcall apply FILE'],
  ['get nodes', '"members"'],
  ['get pods', '"checks"'],
  ['list targets', '"targets"'],
  ['list-units', '"checks"'],
  ['describe node web1', 'rollcall checks web1'],
  ['status web1', 'rollcall checks web1'],
  ['check list', 'rollcall checks'],
  ['logs web1', 'rollcall events web1'],
  ['restart', 'sudo systemctl restart rollcall'],
  ['restart shop', 'rollcall check run shop'],
  ['drain web1', 'rollcall maint --enable --node web1'],
  ['uncordon web1', 'rollcall maint --disable --node web1'],
  ['maint off', 'rollcall maint --disable'],
  ['maint -enable', 'Did you mean --enable?'],
  ['recheck disk', 'rollcall check run disk'],
  ['ack web1 disk', 'rollcall ack web1/disk'],
  ['ack', 'rollcall problems'],
  ['history', 'rollcall events --since 24h'],
  ['history --node web1', 'rollcall history web1'],
  ['history web1 --until 1h', 'rollcall events'],
  ['apply -f fleet.yaml', 'rollcall apply fleet.yaml'],
  ['diff', '"apply --dry-run"'],
  ['checks -o json', 'Did you mean --format json?'],
  ['checks --failed', 'Did you mean --status critical?'],
  ['members --failed', 'Did you mean --status failed?'],
  ['checks -w web1', 'before --watch'],
  ['events --tail 5', 'Did you mean --last?'],
  ['problems -f', 'Did you mean --watch?'],
  ['event list', 'rollcall events'],
  ['backup create', 'rollcall backup FILE'],
  ['kv ls', 'rollcall kv get --keys'],
  ['config show', 'rollcall config explain'],
  ['acl token delete abc', '--id <id>'],
  ['-v agent.yaml', 'rollcall validate PATH'],
  ['--http-addr web1 status', 'rollcall status --http-addr'],
  ['constructor', 'see rollcall --help'],
])('rollcall %s is answered with %s', async (line, answer) => {
  const result = await rollcall(line.split(' '), { ROLLCALL_HTTP_ADDR: '127.0.0.1:1' });
  expect(result).toEqual({ code: 2, out: '', error: expect.stringContaining(answer) });
  // The commands and options of the answer exist.
  for (const [named] of result.error.matchAll(/(?<=: rollcall ).*/g)) {
    let command = program;
    for (const word of named.split(' ')) {
      command = command.commands.find((inner) => inner.name() === word) ?? command;
      expect(command, named).not.toBe(program);
      if (/^--./.test(word)) expect(command.options.map(({ long }) => long)).toContain(word);
    }
  }
});
