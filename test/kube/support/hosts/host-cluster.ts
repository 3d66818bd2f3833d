/** `keel kube` on one test host, and containerd with a kubelet on others, by the steps of docs/kubernetes/real-nodes.md. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { findProgram, KEEL_PROGRAM, missingProgram, onPath } from '../../../support/programs/binaries.js';
import { untilPasses } from '../../../support/time/until.js';
import { installContainers, PAUSE_IMAGE } from './container-host.js';
import { Host, hostsProblem } from './host.js';
import { buildImage, withBusybox } from './images.js';

const PROGRAMS = [
  'kubectl',
  'kube-controller-manager',
  'kube-scheduler',
  'kubeadm',
  'kubelet',
  'kube-proxy',
  'containerd',
  'runc',
  'ptp',
  'busybox',
  'coredns',
] as const;

/** Returns why this machine cannot have such a cluster, or undefined. */
export const clusterProblem = (): string | undefined => PROGRAMS.map(missingProgram).find(Boolean) ?? hostsProblem();
export const program = (name: (typeof PROGRAMS)[number]): string => findProgram(name) as string;

export const KEEL = `${process.execPath} ${KEEL_PROGRAM} kube`;
/** An image with busybox, which every node has. */
export const IMAGE = 'images.test/busybox:1';
export const PATIENT = { timeout: 240_000, interval: 500 };

/** Runs a line of `kubeadm join`. */
export const joinAs = (host: Host, command: string): Promise<string> =>
  host.sh(`${command} --ignore-preflight-errors=all`, 400_000);

export class HostCluster {
  /** Folder that all hosts may write. */
  readonly dir: string;
  readonly control: Host;
  readonly nodes: readonly Host[];

  private constructor(dir: string, control: Host, nodes: readonly Host[]) {
    this.dir = dir;
    this.control = control;
    this.nodes = nodes;
  }

  /** Boots and connects the hosts. Nothing runs on them yet. @param nodeBin folder with another kubeadm and kubelet */
  static async boot(names: readonly string[], nodeBin?: string): Promise<HostCluster> {
    const dir = mkdtempSync(join(tmpdir(), 'keel-hosts-'));
    const folders = (['kubectl', 'kubeadm', 'kubelet', 'containerd', 'runc'] as const).map((name) =>
      dirname(program(name)),
    );
    const env = { PATH: [...new Set(folders), process.env.PATH].join(':') };
    const control = await Host.boot(dir, 'control', '192.168.77.1', {
      ...env,
      KUBECONFIG: `${dir}/kube/admin.kubeconfig`,
    });
    const nodes: Host[] = [];
    if (nodeBin !== undefined) env.PATH = `${nodeBin}:${env.PATH}`;
    for (const [i, name] of names.entries()) nodes.push(await Host.boot(dir, name, `192.168.77.${11 + i}`, env));
    await control.connect(nodes);
    return new HostCluster(dir, control, nodes);
  }

  readonly kubectl = (words: string): Promise<string> => this.control.sh(`kubectl ${words}`);

  async items(what: string): Promise<any[]> {
    return JSON.parse(await this.kubectl(`get ${what} -o json`)).items;
  }

  async startKeel(...flags: string[]): Promise<void> {
    const own = `--data-dir ${this.dir}/kube --bind-address 0.0.0.0 --kubernetes-bin ${dirname(program('kube-scheduler'))}`;
    this.control.start('keel', [KEEL, own, ...flags].join(' '));
    await untilPasses(() => this.kubectl('get --raw /readyz'), PATIENT);
  }

  joinCommand(): Promise<string> {
    // On a busy machine the controllers start later than the command waits.
    return untilPasses(() => this.control.sh(`${KEEL} join-command`), PATIENT);
  }

  /** Installs kube-proxy and CoreDNS, and makes the nodes ready for `kubeadm join`. @param more archives of further images */
  async prepareNodes(more: readonly string[] = []): Promise<void> {
    await this.installRuntime([...(await this.#installAddons()), ...more]);
  }

  /** Makes the nodes ready for `kubeadm join`, without add-ons. @param more archives of further images */
  async installRuntime(more: readonly string[] = []): Promise<void> {
    const busybox = withBusybox(program('busybox'), {
      tags: [IMAGE, PAUSE_IMAGE],
      programs: {},
      config: { Cmd: ['sleep', '86400'] },
    });
    const images = [buildImage(this.dir, busybox), ...more];
    await Promise.all(this.nodes.map((host) => installContainers(host, images)));
  }

  /** Routes each node's pod range to it, as the manual's simplest network does. */
  async addRoutes(): Promise<void> {
    const { control, nodes } = this;
    for (const { metadata, spec } of await this.items('nodes')) {
      const owner = nodes.find(({ name }) => name === metadata.name) as Host;
      for (const host of [control, ...nodes])
        if (host !== owner) await host.sh(`ip route add ${spec.podCIDR} via ${owner.address}`);
    }
  }

  /** kubeadm's own kube-proxy and CoreDNS. @returns the archives of their images */
  async #installAddons(): Promise<string[]> {
    const { control, dir, kubectl } = this;
    const version = JSON.parse(await kubectl('get --raw /version')).gitVersion.replace(/[-+].*/, '');
    await control.sh(`kubeadm init phase addon all --kubeconfig $KUBECONFIG --control-plane-endpoint ${control.address}:6443 \
      --pod-network-cidr 10.244.0.0/16 --kubernetes-version ${version} --image-repository images.test`);
    // The size of the table of connections belongs to the whole machine. This CoreDNS is older than kubeadm's Corefile.
    await kubectl(`-n kube-system get configmap kube-proxy -o yaml |
      sed 's/maxPerCore: null/maxPerCore: 0/; s/ mode: .*/ mode: nftables/' | kubectl replace -f -`);
    expect(await kubectl('-n kube-system get configmap kube-proxy -o yaml')).toContain('maxPerCore: 0');
    // kube-proxy must load no kernel modules either.
    await kubectl(
      '-n kube-system get daemonset kube-proxy -o yaml | sed "/resourceVersion:/d; s,path: /lib/modules,path: /run/modules," | kubectl replace -f -',
    );
    const Corefile = '.:53 {\n errors\n health\n ready\n kubernetes cluster.local in-addr.arpa\n}\n';
    await kubectl(`-n kube-system patch configmap coredns -p '${JSON.stringify({ data: { Corefile } })}'`);
    const imageOf = (what: string) => kubectl(`-n kube-system get ${what} -o jsonpath={..image}`);
    return [
      buildImage(dir, {
        tags: [await imageOf('daemonset/kube-proxy')],
        programs: { '/usr/local/bin/kube-proxy': program('kube-proxy'), '/bin/nft': onPath('nft') as string },
      }),
      buildImage(dir, {
        tags: [await imageOf('deployment/coredns')],
        programs: { '/coredns': program('coredns') },
        config: { Entrypoint: ['/coredns'] },
      }),
    ];
  }

  /** Returns the cluster's state and the ends of its logs, for a test that failed. */
  async report(): Promise<string> {
    const logs = [this.control.log('keel'), ...this.nodes.map((host) => host.log('kubelet'))];
    const state = await this.kubectl('get nodes,pods,csr,events -A -o wide').catch(String);
    return [state, ...logs.map((log) => log.split('\n').slice(-30).join('\n'))].join('\n\n');
  }

  async stop(): Promise<void> {
    await Promise.all([this.control, ...this.nodes].map((host) => host.stop()));
    rmSync(this.dir, { recursive: true, force: true });
  }
}
