/**
 * Situations of systemd units, with the problems that rollcall must report.
 * `test/hosts/scenarios/units.release.hosts.ts` causes the situations on a real host, and `story.test.ts`
 * replays the recorded answers of that host.
 */
const enabled = '\n[Install]\nWantedBy=multi-user.target';
const daemon = '[Service]\nExecStart=sleep infinity';
const oneshot = '[Service]\nType=oneshot\nExecStart=';
const needsDatabase = '[Unit]\nRequires=database.service\nAfter=database.service\n';
/** Runs while /hold exists, and then succeeds if /repaired exists. */
const work = "sh -c 'while [ -e /hold ]; do sleep 0.1; done; test -e /repaired'";
const timer = (settings: string) =>
  `[Timer]\nAccuracySec=1ms\n${settings}\n[Install]\nWantedBy=timers.target`;
const socket = (address: string) => `[Socket]\nAccept=yes\nListenStream=${address}${enabled}`;

/** All units with an `[Install]` section are enabled before the first step. */
export const unitFiles: Readonly<Record<string, string>> = {
  'database.service': `${oneshot}test -e /repaired`,
  'web.service': needsDatabase + daemon + enabled,
  'misspelled.service': `[Service]\nExecStrat=true${enabled}`,
  'skipped.service': `[Unit]\nConditionPathExists=/nothing\n${daemon}${enabled}`,
  'declined.service': `${daemon}\nExecCondition=false${enabled}`,
  'boot-task.service': `[Service]\nExecStart=true${enabled}`,
  'stopped.service': daemon + enabled,
  'retired.service': daemon + enabled,
  'killed.service': daemon + enabled,
  'quits.service': `[Service]\nExecStart=sh -c 'until rm /quit 2>/dev/null; do sleep 1; done'${enabled}`,
  'firewall.service': `[Unit]\nAssertPathExists=!/no-firewall\n${oneshot}true\nRemainAfterExit=yes${enabled}`,
  'by-hand.service': daemon,
  'tried.service': daemon,
  'upheld.service': daemon,
  'upholder.service': `[Unit]\nUpholds=upheld.service\n${daemon}${enabled}`,
  'backup.service': oneshot + work,
  'backup.timer': timer('OnUnitActiveSec=1d'),
  'report.service': `[Service]\nExecStart=${work}`,
  'report.timer': timer('OnCalendar=yearly'),
  'hangs.service': `[Service]\nExecStart=sh -c 'until [ -e /repaired ]; do sleep 1; done'`,
  'hangs.timer': timer('OnActiveSec=1ms\nOnUnitActiveSec=30s'),
  'dump.service': `${needsDatabase}${oneshot}true`,
  'dump.timer': timer('OnActiveSec=1ms\nOnCalendar=yearly'),
  'retries.service': `${oneshot}sh -c 'mkdir /attempted && exit 1; sleep infinity'\nRestart=on-failure\nRestartSec=3`,
  'migrate.service': `${oneshot}test -e /repaired`,
  'archive.service': `${oneshot}sh -c 'test -e /repaired || sleep infinity'`,
  'archive.timer': timer('OnCalendar=yearly'),
  'tunnel.service': daemon + enabled,
  'needs-tunnel.service': `[Unit]\nBindsTo=tunnel.service\nAfter=tunnel.service\n${daemon}${enabled}`,
  'needs-stopped.service': `[Unit]\nBindsTo=stopped.service\n${daemon}${enabled}`,
  'remains.service': `[Service]\nExecStart=true\nRemainAfterExit=yes${enabled}`,
  'gives-up.service': `[Service]\nExecStart=sh -c 'test -e /no-firewall || sleep infinity'${enabled}`,
  'on-demand.socket': `[Socket]\nListenStream=/run/on-demand.sock${enabled}`,
  'on-demand.service': daemon,
  'tcp.socket': socket('127.0.0.1:2222'),
  'tcp@.service': '[Service]\nExecStart=false',
  'unix.socket': socket('/run/unix.sock'),
  'unix@.service': '[Service]\nExecStart=false',
};

export interface Step {
  readonly title: string;
  /**
   * A shell script, in which `await UNIT STATE` waits for a state. The scripts sleep where a rule is about
   * elapsed time.
   */
  readonly script: string;
  /** Whether the host reboots before the script. Default: false. */
  readonly reboots?: boolean;
  /**
   * The services whose status changes. `os_service: NAME` stands for the node's check that names the unit,
   * and `instance: NAME` for such a check of a service.
   */
  readonly changes: Readonly<Record<string, 'passing' | 'warning' | 'critical' | 'removed'>>;
}

export const namedServices = ['backup', 'report', 'stopped', 'tried', 'killed', 'remains', 'on-demand'];
const crashUpheld = 'systemctl kill --signal=KILL upheld; sleep 1; await upheld active';

export const steps: readonly Step[] = [
  {
    title: 'enabled services and jobs that never start are critical, unless a condition skips them',
    reboots: true,
    script: 'await database failed; await hangs active; systemctl start by-hand tried',
    changes: {
      database: 'critical',
      web: 'critical',
      misspelled: 'critical',
      dump: 'critical',
      // This timer counts from the last run of its job, and nothing starts the first run.
      'backup.timer': 'critical',
      'os_service: backup': 'critical',
    },
  },
  {
    title: 'failed connections, commands and probes are ignored',
    script: `curl --silent 127.0.0.1:2222 || curl --silent --unix-socket /run/unix.sock localhost || true
      systemd-run --wait false || systemd-run --wait --unit=${'0f'.repeat(32)}-1a2b false || true
      ${crashUpheld}; systemctl start --no-block retries; await retries activating`,
    changes: {},
  },
  {
    title: 'a stop is critical only for the check of a service, and failed jobs are critical',
    script: `systemctl stop stopped tried remains; systemctl start backup report migrate || await report failed; ${crashUpheld}`,
    changes: {
      backup: 'critical',
      report: 'critical',
      'backup.timer': 'passing',
      'os_service: report': 'critical',
      'instance: stopped': 'critical',
      // This unit is not enabled, so its stop looks like an end by SIGTERM.
      'os_service: tried': 'warning',
      migrate: 'critical',
    },
  },
  {
    title: 'failed jobs stay critical while they run again, and the third crash under Upholds= is a loop',
    script: `touch /hold; systemctl start --no-block backup report; ${crashUpheld}; sleep 30`,
    changes: { upheld: 'critical' },
  },
  {
    title: 'a second failure of a job is the same problem',
    script: 'rm /hold; await backup failed; await report failed',
    changes: {},
  },
  {
    title: 'a stop by BindsTo= after a crash is critical, even if the other unit runs again',
    script: 'systemctl kill --signal=KILL tunnel; await needs-tunnel inactive; systemctl start tunnel',
    changes: { 'needs-tunnel': 'critical' },
  },
  {
    title: 'reset-failed is no success, and a service that no check names may be down for a moment',
    script: `systemctl start backup || systemctl reset-failed backup report
      kill "$(systemctl show --value --property=MainPID killed)"; touch /quit; await killed inactive; await quits inactive`,
    changes: { 'os_service: killed': 'critical' },
  },
  {
    title:
      'services that ended without a stop are critical, a hung job is a warning, and a long second attempt passes',
    script:
      'systemctl start --no-block archive; sleep 62; touch /no-firewall; systemctl disable retired; systemctl daemon-reexec',
    changes: { killed: 'critical', quits: 'critical', hangs: 'warning' },
  },
  {
    title: 'a reboot ends only the problems of services that run again, and is no stop',
    reboots: true,
    script: 'await database failed; sleep 10',
    changes: {
      killed: 'passing',
      quits: 'passing',
      'instance: stopped': 'passing',
      'os_service: killed': 'passing',
      'needs-tunnel': 'passing',
      'os_service: tried': 'critical',
      archive: 'critical',
      'backup.timer': 'critical',
      'gives-up': 'critical',
      'by-hand': 'critical',
      firewall: 'critical',
    },
  },
  {
    title: 'a success or a removal ends a problem',
    script: `touch /repaired; systemctl start web dump backup report by-hand archive
      systemd-run -p Wants=migrate.service sleep 1h
      systemctl disable --now firewall upholder; systemctl stop upheld
      rm /etc/systemd/system/misspelled.service; systemctl daemon-reload; sleep 10; systemctl stop hangs.timer; await hangs inactive`,
    changes: {
      database: 'passing',
      web: 'passing',
      archive: 'passing',
      migrate: 'passing',
      dump: 'passing',
      backup: 'passing',
      'backup.timer': 'passing',
      report: 'passing',
      hangs: 'passing',
      'by-hand': 'passing',
      'os_service: backup': 'passing',
      'os_service: report': 'passing',
      firewall: 'removed',
      upheld: 'removed',
      misspelled: 'removed',
    },
  },
];
