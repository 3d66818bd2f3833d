/** A release named `app` on real kubelets, in a namespace of its own. etcd's own etcdctl checks its members from outside. */
import { dirname, join } from 'node:path';
import type { TestContext } from 'vitest';
import { expect } from 'vitest';
import type { HostCluster } from '../../kube/support/hosts/host-cluster.js';
import { runbookCommands } from '../../suites/guest/manual/page.js';
import { findProgram, REPO_ROOT } from '../../support/programs/binaries.js';
import { untilPasses } from '../../support/time/until.js';
import { jsonFile } from '../kubelets.js';
import { Writer } from '../writer.js';
import { CLIENT_TLS, PEER_TLS } from './changes.js';
import { CHART } from './helm.js';

export const PASSWORD = 'a-secret';
const TIMEOUT_MS = 600_000;
/** Each attempt starts kubectl, which takes processor time from the pods. */
export const SLOWLY = { timeout: TIMEOUT_MS, interval: 8000 };

export const podName = (n: number): string => `app-etcd-${n}`;

export class Release {
  readonly writer: Writer;
  /** The values of the next upgrade. The memory limit replaces the default requests, for which the nodes have too few cores. */
  values: Record<string, any> = { keelImage: { tag: 'local' }, resources: { limits: { memory: '512Mi' } } };
  /** Acknowledged keys that a recovery has taken back. */
  readonly #undone = new Set<string>();
  readonly #cluster: HostCluster;
  readonly #namespace: string;

  constructor(cluster: HostCluster, namespace: string) {
    this.#cluster = cluster;
    this.#namespace = namespace;
    this.writer = new Writer(cluster, namespace);
  }

  /** Makes the namespace for a test, and deletes it afterwards. */
  static async create(
    cluster: HostCluster,
    namespace: string,
    { task, onTestFinished }: TestContext,
  ): Promise<Release> {
    await cluster.kubectl(`create namespace ${namespace}`);
    const release = new Release(cluster, namespace);
    onTestFinished(async () => {
      if (task.result?.state === 'fail') console.error(task.result.errors?.[0]?.stack, await release.report());
      await cluster.kubectl(`delete namespace ${namespace} --wait=false`);
    });
    return release;
  }

  get #scheme(): string {
    return this.values.auth?.client?.secureTransport ? 'https' : 'http';
  }

  /** Runs a script on the control host, in the release's folder. */
  sh(script: string): Promise<string> {
    const dir = join(this.#cluster.dir, this.#namespace);
    return this.#cluster.control.sh(`mkdir -p ${dir}; cd ${dir}\n${script}`, TIMEOUT_MS + 10_000);
  }

  kubectl(words: string): Promise<string> {
    return this.sh(`kubectl -n ${this.#namespace} ${words}`);
  }

  helm(words: string): Promise<string> {
    return this.sh(`${findProgram('helm')} -n ${this.#namespace} ${words}`);
  }

  /** Calls one member. */
  async etcdctl(member: number, words: string, user = `root:${PASSWORD}`): Promise<string> {
    const address = await this.kubectl(`get pod ${podName(member)} -o jsonpath={.status.podIP}`);
    expect(address).not.toBe('');
    // The control host has no DNS for the names in the members' certificate.
    const tls = this.#scheme === 'https' ? '--cert client.crt --key client.key --insecure-skip-tls-verify' : '';
    const flags = `--endpoints ${this.#scheme}://${address}:2379 --user=${user} --dial-timeout 60s --command-timeout 60s`;
    return this.sh(`${dirname(findProgram('etcd-3.7') as string)}/etcdctl ${flags} ${tls} ${words}`);
  }

  /** Makes certificates as the manual does, and sets the values for TLS and a password. */
  async secure(checksClients = true): Promise<void> {
    const domain = `${this.#namespace}.svc.cluster.local`;
    await this.sh(`${REPO_ROOT}/deploy/certificates.sh app-etcd app-etcd.${domain} '*.app-etcd-headless.${domain}'`);
    await this.kubectl('create secret generic keel-tls --from-file tls');
    await this.kubectl('create secret generic client --from-file ca.crt --from-file client.crt --from-file client.key');
    this.values.auth = {
      rbac: { rootPassword: PASSWORD },
      client: { ...CLIENT_TLS, enableAuthentication: checksClients },
      peer: PEER_TLS,
    };
  }

  /** Installs or upgrades the release with some changed values, and does not wait for its pods. */
  upgrade(changes: object, chart = CHART): Promise<string> {
    return this.helm(
      `upgrade --install app ${chart} -f ${jsonFile(this.#cluster, Object.assign(this.values, changes))}`,
    );
  }

  /** Does what `upgrade` does, in the way of Argo CD. */
  async apply(changes: object, chart = CHART): Promise<void> {
    await this.helm(
      `template app ${chart} --skip-tests -f ${jsonFile(this.#cluster, Object.assign(this.values, changes))} >all.yaml`,
    );
    await this.kubectl('apply -f all.yaml');
  }

  /**
   * Gives the runbook's commands for one procedure.
   * @param fillIn puts in what the runbook leaves to its reader
   * @returns what they have printed
   */
  async followRunbook(heading: string, fillIn = (step: string) => step): Promise<string> {
    const [functions = '', ...steps] = runbookCommands(heading, 'Helm');
    const ours = functions
      .replaceAll('-n store', `-n ${this.#namespace}`)
      .replaceAll('deploy/', `${REPO_ROOT}/deploy/`)
      .replace('helm -n', `${findProgram('helm')} -n`)
      .replace('-f values.yaml', `-f ${jsonFile(this.#cluster, this.values)}`);
    let output = '';
    for (const step of steps) output += await this.sh(`cat >step <<'STEP'\n${ours}\n${fillIn(step)}\nSTEP\nbash step`);
    return output;
  }

  async startWriter(): Promise<void> {
    await this.settled();
    await this.writer.start(`${this.#scheme}://app-etcd:2379`, PASSWORD);
  }

  pods(): Promise<any[]> {
    return this.#cluster.items(`-n ${this.#namespace} pods -l app.kubernetes.io/name=etcd`);
  }

  /** Waits until the pods are those that the StatefulSet asks for, and all are ready. @returns their number */
  settled(): Promise<number> {
    return untilPasses(async () => {
      const [set, ...pods] = await this.#cluster.items(
        `-n ${this.#namespace} statefulsets,pods -l app.kubernetes.io/name=etcd`,
      );
      expect(set.status.observedGeneration).toBe(set.metadata.generation);
      const states = pods.map(({ metadata, status }) => [
        metadata.labels['controller-revision-hash'],
        !metadata.deletionTimestamp && status.containerStatuses?.[0].ready,
      ]);
      expect(states).toEqual(Array(set.spec.replicas).fill([set.status.updateRevision, true]));
      return pods.length;
    }, SLOWLY);
  }

  /** Returns the members' IDs by their names. A learner's name is marked. */
  async members(): Promise<Record<string, string>> {
    const rows = (await this.etcdctl(0, 'member list')).split('\n').map((line) => line.split(', '));
    return Object.fromEntries(rows.map((row) => [row.at(-1) === 'true' ? `learner ${row[2]}` : row[2], row[0]]));
  }

  /** Returns the acknowledged writes that a member lacks. */
  async lostWrites(member: number): Promise<{ key: string; time: number }[]> {
    const acknowledged = await this.writer.acknowledged();
    const keys = new Set((await this.etcdctl(member, 'get --prefix --keys-only written/')).split('\n'));
    return acknowledged.filter(({ key }) => !keys.has(key) && !this.#undone.has(key));
  }

  /** Starts a stopped cluster with the values of a recovery, which may take back only the last writes, and none before `time`. */
  async recover(changes: object, time: number): Promise<void> {
    const before = (await this.writer.acknowledged()).filter(({ key }) => !this.#undone.has(key));
    await this.upgrade(changes);
    await this.settled();
    const lost = await this.lostWrites(0);
    expect(lost).toEqual(before.slice(before.length - lost.length));
    expect(lost.filter((write) => write.time < time)).toEqual([]);
    for (const { key } of lost) this.#undone.add(key);
    console.log(`${this.#namespace}: the recovery has taken back ${lost.length} of ${before.length} writes`);
  }

  /** Makes a change under load. Afterwards the pods are the voters, and each asks for a password and has every acknowledged key. */
  async underLoad(title: string, change: () => Promise<unknown>): Promise<void> {
    const since = Date.now();
    await change();
    const members = [...Array(await this.settled()).keys()];
    await untilPasses(
      async () => expect(Object.keys(await this.members()).sort()).toEqual(members.map(podName)),
      SLOWLY,
    );
    await this.writer.expectProgress();
    for (const member of members) {
      expect(await this.lostWrites(member)).toEqual([]);
      await expect(this.etcdctl(member, 'get written/0', '')).rejects.toThrow(/user name is empty|permission denied/);
    }
    console.log(`${this.#namespace}, ${title}: ${await this.writer.summary(since)}`);
  }

  /** Uninstalls the release under load, and installs this chart on its volumes. The members must stay the same. */
  async reinstall(): Promise<void> {
    const before = await this.members();
    await this.underLoad('uninstall and reinstall', async () => {
      await this.helm('uninstall app');
      await untilPasses(async () => expect(await this.pods()).toEqual([]), SLOWLY);
      await this.upgrade({});
    });
    expect(await this.members()).toEqual(before);
  }

  /** Returns the pods' states and the ends of their logs, for a test that failed. */
  async report(): Promise<string> {
    const tails = `tail -n 30 /var/log/pods/${this.#namespace}_*/*/*.log 2>/dev/null || true`;
    const parts = [this.kubectl('get pods,pvc,events -o wide'), ...this.#cluster.nodes.map((host) => host.sh(tails))];
    return (await Promise.all(parts)).join('\n\n');
  }
}
