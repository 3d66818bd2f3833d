/** Follows each recovery of the runbook on three machines, with one random slip. KEEL_FC_RUNS sets the number of slips per recovery. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runbookCommands } from '../../../suites/guest/manual/page.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { sleep } from '../../../support/servers/member-process.js';
import { until } from '../../../support/time/until.js';
import { checkAsync } from '../../../support/vitest/fc.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { commandsIn, Machines, withMachinePaths } from './machines.js';

const HOSTS = ['127.79.0.1', '127.79.0.2', '127.79.0.3'] as const;
const [A, B, C] = HOSTS;

/** The log lines that say why no cluster serves. A member repeats the first two, and a single one may only be a slow start. */
const NO_CLUSTER = /(this member waits|; waiting for ).*\1|cannot restore the cluster/s;
/** The warnings that say why a cluster serves other data than the operator wants. */
const OTHER_DATA = /--restore-from has no effect|--force-new-cluster is ignored/;

/** ssh silently skips the hosts in MISSED, and a wait ends when the operator interrupts it. */
const OPERATOR = `cd cluster; . operator/keelctl.env
  ssh() { case " $MISSED " in *" \${1#root@} "*) ;; *) command ssh "$@"; esac; }
  sleep() { [ -e "$WORLD/patient" ] || exit; command sleep "$1"; }`;
const UNTIL_HEALTHY = 'until keelctl endpoint health; do sleep 1; done';

class Site {
  readonly machines = new Machines();
  readonly backupUrl = `file://${this.machines.dir}/backup`;

  async install(): Promise<void> {
    writeFileSync(join(this.machines.dir, 'patient'), '');
    const printed = await this.machines.run([`keel init cluster a=${A} b=${B} c=${C} --backup-url ${this.backupUrl}`]);
    await this.machines.run(commandsIn(printed));
  }

  run(...commands: string[]): Promise<string> {
    return this.machines.run([OPERATOR, ...commands]);
  }

  /** Writes the key, and waits until these members have it. */
  async put(state: string, hosts: readonly string[] = HOSTS): Promise<void> {
    await this.run(`until ${keelctlAt(hosts[0]!)} put state ${state}; do sleep 1; done`);
    for (const host of hosts) await until(async () => (await this.stateAt(host)) === state, `${host} has the key`);
  }

  /** @returns null if the member does not serve */
  stateAt(host: string): Promise<string | null> {
    return this.run(`ETCDCTL_DIAL_TIMEOUT=5s ${keelctlAt(host)} get state --print-value-only`).then(
      (output) => output.trim(),
      () => null,
    );
  }

  async cutPower(...hosts: string[]): Promise<void> {
    for (const host of hosts) this.machines.signal(host, 'SIGKILL');
    await until(() => hosts.every((host) => !existsSync(this.machines.pathOn(host, 'pid'))), 'the members have ended');
  }

  logOf(host: string): string {
    return readFileSync(this.machines.pathOn(host, 'log'), 'utf8');
  }

  [Symbol.dispose](): void {
    this.machines.close();
  }
}

const keelctlAt = (host: string): string => `ETCDCTL_ENDPOINTS=https://${host}:2379 keelctl`;
const boot = (hosts: readonly string[]): string =>
  hosts.map((host) => `command ssh root@${host} systemctl start --no-block keel`).join('; ');

/** Returns the runbook's functions, and then the steps of a procedure. */
function procedure(heading: string, hosts: readonly string[] = HOSTS): string[] {
  return runbookCommands(heading, 'Machines').map((block) =>
    withMachinePaths(block)
      .replace(/^HOSTS=.*/m, `HOSTS='${hosts.join(' ')}'`)
      .replace('10.0.0.1', A)
      .replaceAll('10.0.0.3', C),
  );
}

/** Returns the procedure for a restore, with the settings that the operator writes. */
function restoring(...settings: string[]): string[] {
  return procedure('Restoring a backup').map((step) =>
    step.replace(/^restore-from:.*(?=\nEND)/ms, settings.join('\n')),
  );
}

interface Emergency {
  readonly steps: readonly string[];
  /** The machines that have lost their power, and still have their data. */
  readonly lost: readonly string[];
  /** Returns a command that gives a machine an older file. */
  readonly spoilFile?: (host: string) => string;
}

/** Each function causes an emergency, from which the steps should bring back the state `wanted`. */
const EMERGENCIES: Readonly<Record<string, (site: Site) => Promise<Emergency>>> = {
  async 'a restore to a time'(site) {
    await site.put('wanted');
    await site.run('keelctl backup now --command-timeout 60s', 'sleep 3');
    const time = new Date().toISOString();
    await sleep(3000);
    await site.put('spoilt');
    await site.run('keelctl backup now --command-timeout 60s');
    await site.cutPower(C);
    const key = 'restore-identity-file: etc/keel/backup.key';
    return { steps: restoring(`restore-from: ${site.backupUrl}`, key, `restore-time: "${time}"`), lost: [C] };
  },

  async 'a restore of a snapshot file'(site) {
    for (const state of ['older', 'wanted']) {
      await site.put(state);
      await site.run(`${keelctlAt(A)} snapshot save ${state}.db`);
    }
    await site.put('spoilt');
    await site.cutPower(C);
    const copy = (state: string, host: string): string => `(HOSTS=${host}; give_snapshot ${state}.db)`;
    // Each member runs in its machine's folder, so this URL names another file on each machine.
    const steps = restoring('restore-from: file:///proc/self/cwd/backup.db');
    for (const host of HOSTS)
      await site.run(
        steps[0]!,
        copy('wanted', host),
        `ln -s var/lib/keel/backup.db ${site.machines.pathOn(host, 'backup.db')}`,
      );
    return { steps, lost: [C], spoilFile: (host) => copy('older', host) };
  },

  async 'the replacement of a dead member'(site) {
    await site.put('wanted');
    await site.cutPower(C);
    const [functions = '', check, ...steps] = procedure('A member is dead');
    return { steps: [functions, `${check} || true`, ...steps], lost: [C] };
  },

  async 'the recovery of a lost quorum'(site) {
    await site.put('wanted');
    await site.cutPower(B, C);
    return { steps: procedure('The quorum is lost', [A]), lost: [B, C] };
  },

  async 'the undoing of a forced start'(site) {
    await site.put('older');
    await site.cutPower(A);
    await site.put('wanted', [B, C]);
    await site.cutPower(B, C);
    await site.run(boot([A]), `until curl -s http://${A}:2381/metrics >/dev/null; do sleep 1; done`);
    await site.run(...procedure('The quorum is lost', [A]), boot([B, C]));
    // The two can form their old cluster first, and are healthy in that one too.
    const hasSetAside = (host: string) => existsSync(site.machines.pathOn(host, 'var/lib/keel/data/member/removed-1'));
    await until(() => [B, C].every(hasSetAside), 'the lost members have set their data aside');
    await site.run(UNTIL_HEALTHY);
    await site.cutPower(C);
    const oldData =
      '$(ls -d before-*/member/removed-* before-* 2>/dev/null | grep removed- || ls -d before-* | head -1)';
    return { steps: procedure('Undoing a recovery').map((step) => step.replace('before-TIME', oldData)), lost: [C] };
  },
};

const anySlip = fc.record({
  kind: fc.constantFrom('missed hosts', 'lost machines boot', 'older file'),
  step: fc.nat(),
  hosts: fc.subarray([...HOSTS], { minLength: 1, maxLength: 2 }),
});

type Slip = typeof anySlip extends fc.Arbitrary<infer T> ? T : never;

function withSlip({ steps, lost, spoilFile }: Emergency, { kind, step, hosts }: Slip): string[] {
  const [functions = '', ...rest] = steps;
  if (kind === 'older file' && spoilFile !== undefined) return [functions, spoilFile(hosts[0]!), ...rest];
  // The last step only shows the result.
  const at = step % (rest.length - 1);
  const slipped =
    kind === 'lost machines boot' ? [boot(lost), rest[at]!] : [`MISSED='${hosts.join(' ')}'`, rest[at]!, 'MISSED='];
  return [functions, ...rest.toSpliced(at, 1, ...slipped)];
}

/** Gives the commands, and watches the cluster until it serves or a message says why it does not. */
async function outcomeOf(site: Site, commands: readonly string[]) {
  const logSizes = HOSTS.map((host) => site.logOf(host).length);
  const logs = (): string[] => HOSTS.map((host, i) => site.logOf(host).slice(logSizes[i]));
  const isStuck = (): boolean => logs().some((log) => NO_CLUSTER.test(log));
  let complaint: string | null = null;
  let isDone = false;
  void site
    .run(...commands)
    .catch((err: Error) => (complaint = err.message.split('after these commands')[0]!.trim()))
    .finally(() => (isDone = true));
  while (!isDone && !isStuck()) await sleep(500);

  let served: string[] = [];
  await until(
    async () => {
      served = (await Promise.all(HOSTS.map((host) => site.stateAt(host)))).filter((state) => state !== null);
      return served.length > 0 || isStuck() || Boolean(complaint);
    },
    'a member serves, or a message says why none does',
    300_000,
  );
  return { served: [...new Set(served)], message: complaint || OTHER_DATA.exec(logs().join())?.[0] };
}

describe('the runbook for machines', { ...needsSystem('loopback'), timeout: 3_600_000 }, () => {
  takeAddresses(A);

  test('undoes a forced start with the folders that the lost members have set aside by themselves', async () => {
    using site = new Site();
    await site.install();
    const { steps } = await EMERGENCIES['the undoing of a forced start']!(site);
    const output = await site.run(...steps.toSpliced(-1, 0, UNTIL_HEALTHY));
    expect(output.match(/data\/member\/removed-1$/gm)).toHaveLength(2);
    expect(output).not.toContain('forced from');
    for (const host of HOSTS) expect(await site.stateAt(host)).toBe('wanted');
  });

  test.each(Object.keys(EMERGENCIES))('ends %s with the wanted data, or says why not', async (name) => {
    const property = fc.asyncProperty(fc.noShrink(fc.noBias(anySlip)), async (slip) => {
      using site = new Site();
      await site.install();
      const { served, message } = await outcomeOf(site, withSlip(await EMERGENCIES[name]!(site), slip));
      if (message === undefined) expect(served.filter((state) => state !== 'wanted')).toEqual([]);
    });
    await checkAsync(property, { runs: 2 });
  });
});
