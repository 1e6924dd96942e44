import { expect, test } from 'vitest';
import { parsePerfdata } from '../../checks/perfdata.ts';

function format(output: string): string[] {
  return parsePerfdata(output).map(({ name, value, unit }) => `${name}=${value}${unit}`);
}

test('a value is parsed with its thresholds', () => {
  expect(parsePerfdata('DISK OK - free space: / 3326 MB (56%); | /=2643MB;5948;5958;0;5968\n')).toEqual([
    { name: '/', value: 2643, unit: 'MB', warning: '5948', critical: '5958', min: 0, max: 5968 },
  ]);
});

test('several values, quoted names, ranges and missing thresholds are parsed', () => {
  expect(
    parsePerfdata("PING OK | 'round trip'=0.061ms;100:;@200:300; pl=0%;;;0;100 'it''s'=-1.5e2").map(
      (metric) => [metric.name, metric.value, metric.unit, metric.warning, metric.critical],
    ),
  ).toEqual([
    ['round trip', 0.061, 'ms', '100:', '@200:300'],
    ['pl', 0, '%', '', ''],
    ["it's", -150, '', '', ''],
  ]);
});

test('performance data after the first line is parsed', () => {
  expect(format('OK | a=1\nlong text\nmore | b=2\nc=3s\n')).toEqual(['a=1', 'b=2', 'c=3s']);
});

test('invalid values are skipped', () => {
  expect(format('all fine')).toEqual([]);
  expect(format('OK | load=U time=3s junk ==== x=1.2.3 y=4')).toEqual(['time=3s', 'y=4']);
});

test('the number of metrics is limited', () => {
  const many = Array.from({ length: 5_000 }, (_, index) => `m${index}=${index}`).join(' ');
  expect(parsePerfdata(`OK | ${many}`)).toHaveLength(250);
  expect(parsePerfdata(`OK | ${"'".repeat(100_000)}`)).toEqual([]);
  expect(parsePerfdata(`OK | ${'a'.repeat(5_000)}=1`)[0]!.name).toHaveLength(200);
});

test('the kept metrics do not depend on their order', () => {
  const names = Array.from({ length: 400 }, (_, index) => `m${index}`);
  const output = (ordered: string[]) => `OK | ${ordered.map((name) => `${name}=1`).join(' ')}`;
  expect(format(output(names.toReversed()))).toEqual(format(output(names)));
});

/** As printed by the plugins of Debian 12: monitoring-plugins 2.3.3 and monitoring-plugins-contrib 42. */
test.each([
  [
    'check_http where decimals have a comma',
    'HTTP OK: HTTP/1.1 200 OK - 235 bytes in 0,014 second response time |time=0,013673s;0,500000;1,000000;0,000000;10,000000 size=235B;;;0;',
    ['time=0.013673s 0.500000 1.000000 0 10', 'size=235B   0 -'],
  ],
  [
    'check_http -E',
    'HTTP OK |time=0.003312s;;;0.000000;10.000000 size=235B;;;0; time_connect=0.002851s;;;;10.000000  time_headers=0.000049s;;;;10.000000',
    [
      'time=0.003312s   0 10',
      'size=235B   0 -',
      'time_connect=0.002851s   - 10',
      'time_headers=0.000049s   - 10',
    ],
  ],
  [
    'check_haproxy_stats, without spaces',
    'Check haproxy CRITICAL - server: app:b is DOWN; |web-FRONTEND=0;80;90;0;100;app-a=3;8;9;0;10;app-BACKEND=0;40;45;0;50;',
    ['web-FRONTEND=0 80 90 0 100', 'app-a=3 8 9 0 10', 'app-BACKEND=0 40 45 0 50'],
  ],
  ['a separator before a label', 'OK|;a=1 ;b=2 ,c=3', ['a=1   - -', 'b=2   - -', 'c=3   - -']],
  [
    'check_nfsmounts, with values where others have limits',
    'NFS OK: 2 mount points avg of 0.00120 secs|maxtime=0.0014000;avgtime=0.0012000;mountpoints=2',
    ['maxtime=0.0014   - -', 'avgtime=0.0012   - -', 'mountpoints=2   - -'],
  ],
  [
    'check_memory --vmstats, with commas between some values',
    'memory OK: 8.29% (2046452 kB) used | mem_used=2046452kB;;;0;24683492 mem_inactive=2562408kB, vmem_pageins/s=0, vmem_pageouts/s=7',
    [
      'mem_used=2046452kB   0 24683492',
      'mem_inactive=2562408kB   - -',
      'vmem_pageins/s=0   - -',
      'vmem_pageouts/s=7   - -',
    ],
  ],
  [
    'check_redis -A, which prints texts as well',
    'OK: REDIS 7.0.15 | master_replid=07d5e44a8f0c1b3d5e7f9a0b2c4d6e8f0a1b2c3d redis_version=7.0.15 os=Linux 6.1.0 x86_64 hz=10 config_file= redis_build_id=ae4d7c971a948f0 rdb_last_bgsave_status=ok used_memory_human=967.75K total_commands_processed=13c second_repl_offset=-1 hitrate=0%',
    [
      'hz=10   - -',
      'used_memory_human=967.75K   - -',
      'total_commands_processed=13c   - -',
      'second_repl_offset=-1   - -',
      'hitrate=0%   - -',
    ],
  ],
  [
    'check_snmp_time',
    'OK: offset 1 | local=2026-12-17_10:00:00 remote=2026-12-17_10:00:01 offset=1',
    ['offset=1   - -'],
  ],
  [
    'check_icmp with two hosts',
    'OK - 127.0.0.1: rta 0.014ms, lost 0% |127.0.0.1rta=0.014ms;200.000;500.000;0; 127.0.0.1pl=0%;40;80;; ',
    ['127.0.0.1rta=0.014ms 200.000 500.000 0 -', '127.0.0.1pl=0% 40 80 - -'],
  ],
  [
    'check_nt',
    "c:\\ - total: 39.90 Gb |'c:\\ Used Space'=21.06Gb;31.92;35.91;0.00;39.90",
    ['c:\\ Used Space=21.06Gb 31.92 35.91 0 39.9'],
  ],
  [
    'check_packages, whose last line begins with the bar',
    'WARNING: 18 obs/loc 163 updates\n549 packages current.\n|obs_loc=18;1;5;0 outdated=163;1;5;0',
    ['obs_loc=18 1 5 0 -', 'outdated=163 1 5 0 -'],
  ],
  ['check_entropy', 'WARNING: too little entropy|entropy=256 bytes', ['entropy=256   - -']],
  ['check_imap_receive', 'OK |elapsed=1s found=3messages', ['elapsed=1s   - -', 'found=3messages   - -']],
  ['check_memcached', 'OK | hit/miss=12/0; uptime=7s', ['uptime=7s   - -']],
  [
    'check_ipmi_sensor, with ranges',
    "IPMI Status: OK | 'Fan 1'=4200.00;600.00:;400.00: 'CPU Temp'=31.00;~:80.00;~:85.00 'PS 2'=N/A",
    ['Fan 1=4200 600.00: 400.00: - -', 'CPU Temp=31 ~:80.00 ~:85.00 - -'],
  ],
  ['check_multipath, which prints text instead', 'ERROR: no binary found. |Host: web-1|', []],
])('the metrics of %s are parsed', (_plugin, output, metrics) => {
  const shown = parsePerfdata(output).map(
    ({ name, value, unit, warning, critical, min, max }) =>
      `${name}=${value}${unit} ${warning} ${critical} ${min ?? '-'} ${max ?? '-'}`,
  );
  expect(shown).toEqual(metrics);
});

test.each([
  ['1,5', 1.5],
  ['1.234.567', 1_234_567],
  ['1,234,567.8', 1_234_567.8],
  ['1.234,8', 1_234.8],
  ['.5', 0.5],
  ['+1.5e-3', 0.0015],
  ['10.0.0.1', undefined],
  ['7.0.15', undefined],
  ['12:30', undefined],
  ['1-2', undefined],
  ['0x1f', undefined],
  ['~', undefined],
])('the value %s is parsed as %s', (text, value) => {
  expect(parsePerfdata(`OK | a=${text} b=1`).find(({ name }) => name === 'a')?.value).toBe(value);
});

test('a truncated value is skipped', () => {
  expect(format('OK | a=1 used=12\n... cut 400 of 900 bytes ...\n345 b=2')).toEqual(['a=1', 'b=2']);
});
