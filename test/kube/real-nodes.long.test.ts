/** Two test hosts with containerd and a kubelet join `keel kube` on a third, by the steps of docs/kubernetes/real-nodes.md. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { skipFor } from '../support/vitest/tiers.js';
import type { Host } from './support/hosts/host.js';
import { KERNEL_SETTINGS } from './support/hosts/host.js';
import { clusterProblem, HostCluster, IMAGE, joinAs, KEEL, PATIENT, program } from './support/hosts/host-cluster.js';

const WEB = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints:
      - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor,
          labelSelector: { matchLabels: { app: web } } }
      volumes: [{ name: secret, secret: { secretName: password } }]
      containers:
      - name: web
        image: ${IMAGE}
        command: [sh, -c, 'mkdir /www; hostname > /www/index.html; echo first; echo second; exec httpd -f -p 8080 -h /www']
        readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 10 }
        volumeMounts: [{ name: secret, mountPath: /secret }]
---
{ apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80, targetPort: 8080 }] } }
`;

/** A volume that is a folder of the host `two`, and a StatefulSet that claims it. */
const LOCAL = `
{ apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: { name: local }, provisioner: kubernetes.io/no-provisioner,
  volumeBindingMode: WaitForFirstConsumer }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: disk }
spec:
  { storageClassName: local, capacity: { storage: 1Gi }, accessModes: [ReadWriteOnce], local: { path: /var/lib/disk },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [two] }] }] } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{ name: db, image: ${IMAGE}, volumeMounts: [{ name: data, mountPath: /data }] }]
  volumeClaimTemplates:
  - { metadata: { name: data }, spec: { storageClassName: local, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }
`;

describe('kubelets on two hosts', { ...skipFor(clusterProblem()), timeout: 600_000 }, () => {
  let cluster: HostCluster;
  let dir: string;
  let control: Host;
  let nodes: readonly Host[];
  let line: string;
  let settings: string[];

  const machineSettings = (): string[] =>
    [...Object.keys(KERNEL_SETTINGS), 'net/netfilter/nf_conntrack_max'].map((path) =>
      readFileSync(`/proc/sys/${path}`, 'utf8'),
    );
  const kubectl = (words: string): Promise<string> => cluster.kubectl(words);
  const items = (what: string): Promise<any[]> => cluster.items(what);
  const podOn = async ({ name }: Host): Promise<string> =>
    (await items(`pods -l app=web --field-selector spec.nodeName=${name}`))[0].metadata.name;
  /** Process ids of kube-controller-manager and kube-scheduler. The kernel keeps 15 characters of a name. */
  const children = async (): Promise<string[]> =>
    (
      await control.sh(
        `cat /proc/[0-9]*/stat 2>/dev/null | awk '/[(]kube-(controller|scheduler)[)] [^Z]/ { print $1 }'`,
      )
    )
      .split('\n')
      .filter(Boolean);

  async function startKeel(...more: string[]): Promise<void> {
    const flags = [
      `--encryption-provider-config ${dir}/encryption.json`,
      `--kubelet-certificate-authority ${dir}/kube/pki/ca.crt --cluster-signing-duration 4m`,
    ];
    await cluster.startKeel(...flags, ...more);
  }

  beforeAll(async () => {
    settings = machineSettings();
    cluster = await HostCluster.boot(['one', 'two']);
    ({ dir, control, nodes } = cluster);
    const keys = [{ name: 'first', secret: randomBytes(32).toString('base64') }];
    const resources = [{ resources: ['secrets'], providers: [{ aesgcm: { keys } }] }];
    const encryption = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources };
    writeFileSync(join(dir, 'encryption.json'), JSON.stringify(encryption));
    await startKeel();
    line = await cluster.joinCommand();
    await cluster.prepareNodes();
  }, 600_000);

  beforeEach(({ onTestFailed }) => onTestFailed(async () => console.error(await cluster.report())));

  afterAll(async () => {
    await cluster?.stop();
    expect(machineSettings()).toEqual(settings);
  });

  test('kubeadm joins nothing with a deleted token', async () => {
    const deleted = await control.sh(`${KEEL} join-command`);
    const [, id] = /--token (\w+)\./.exec(deleted) as string[];
    await control.sh(`kubeadm token delete ${id}`);
    await expect.poll(() => kubectl('-n kube-public get configmap cluster-info -o yaml'), PATIENT).not.toContain(id);
    const refused = nodes[0]!.sh(`timeout 10 ${deleted} --skip-phases preflight -v 1 2>&1 || true`);
    expect(await refused).toContain('could not find a JWS signature');
  });

  test("both hosts join, by Keel's printed line and by kubeadm's, and become Ready", async () => {
    const lines = [line, await control.sh('kubeadm token create --print-join-command --kubeconfig $KUBECONFIG')];
    // kubeadm prints the address in the kubeconfig.
    lines[1] = lines[1]!.replace('127.0.0.1', control.address);
    for (const output of await Promise.all(nodes.map((host, i) => joinAs(host, lines[i]!)))) {
      expect(output).toContain('This node has joined the cluster');
    }
    await expect.poll(() => items('nodes'), PATIENT).toHaveLength(2);
    await kubectl('wait --for condition=Ready nodes --all --timeout 170s');
    await cluster.addRoutes();
  });

  test('serving certificates wait for a person', async () => {
    const serving = () => items('csr --field-selector spec.signerName=kubernetes.io/kubelet-serving');
    await expect.poll(async () => new Set((await serving()).map(({ spec }) => spec.username)).size, PATIENT).toBe(2);
    expect((await serving()).map(({ status }) => status)).not.toContainEqual(
      expect.objectContaining({ conditions: expect.anything() }),
    );
    await expect(kubectl('get --raw /api/v1/nodes/one/proxy/healthz')).rejects.toThrow();
    // From here on a loop plays that person, since these certificates last only minutes.
    control.start(
      'approver',
      `sh -c 'while sleep 5; do kubectl get csr | awk "/kubelet-serving.*Pending/ { print \\$1 }" | xargs -r kubectl certificate approve; done'`,
    );
    for (const { name } of nodes)
      await expect.poll(() => kubectl(`get --raw /api/v1/nodes/${name}/proxy/healthz`), PATIENT).toBe('ok');
  });

  test('a Deployment of a real image rolls out on both, with its Secret', async () => {
    writeFileSync(join(dir, 'web.yaml'), WEB);
    for (const name of ['password', 'unused'])
      await kubectl(`create secret generic ${name} --from-literal word=swordfish`);
    await kubectl(`apply -f ${dir}/web.yaml`);
    await kubectl('rollout status deployment/web --timeout 170s');
    for (const host of nodes) expect(await kubectl(`exec ${await podOn(host)} -- cat /secret/word`)).toBe('swordfish');
  });

  test('a pod reaches the pod on the other host through a Service by its name, and the API at the Service kubernetes', async () => {
    // CoreDNS becomes ready only after it has listed the Services at that address, with its account's token.
    await kubectl('-n kube-system rollout status deployment/coredns --timeout 170s');
    const [one, two] = [await podOn(nodes[0]!), await podOn(nodes[1]!)];
    await expect.poll(() => kubectl(`exec ${one} -- wget -qO- http://web`), PATIENT).toBe(two);
    await kubectl(`exec ${two} -- sh -c 'nc -w 20 kubernetes.default 443 < /dev/null'`);
    expect(await kubectl(`get --raw /api/v1/namespaces/default/pods/${two}:8080/proxy/`)).toBe(two);
  });

  test('logs, exec, attach, cp and port-forward reach a container', async () => {
    const pod = await podOn(nodes[1]!);
    expect(await kubectl(`logs ${pod}`)).toBe('first\nsecond');
    expect(await kubectl(`logs ${pod} --tail 1 --timestamps`)).toMatch(/^\d{4}-\S+ second$/);
    await expect(kubectl(`logs ${pod} --previous`)).rejects.toThrow('(BadRequest): previous terminated container');
    expect(await control.sh(`echo hello | kubectl exec -i ${pod} -- tr a-z A-Z`)).toBe('HELLO');
    await expect(kubectl(`exec ${pod} -- sh -c 'exit 7'`)).rejects.toMatchObject({ code: 7 });
    writeFileSync(join(dir, 'sent'), randomBytes(8 * 1024 * 1024));
    await control.sh(`cd ${dir}; kubectl cp sent ${pod}:/file; kubectl cp ${pod}:/file back; cmp sent back`);

    await kubectl(
      `run reader --image ${IMAGE} --restart Never --overrides '{"spec":{"containers":[{"name":"c","image":"${IMAGE}","stdin":true,"command":["sh","-c","read word; echo got $word"]}]}}'`,
    );
    await kubectl('wait --for condition=Ready pod/reader --timeout 170s');
    await control.sh('echo this | kubectl attach -i reader');
    expect(await kubectl('logs -f reader')).toBe('got this');
    await kubectl('delete pod reader');

    for (const [port, isTunnel] of [
      [8001, true],
      [8002, false],
    ]) {
      control.start(
        `forward${port}`,
        `env KUBECTL_PORT_FORWARD_WEBSOCKETS=${isTunnel} kubectl port-forward ${pod} ${port}:8080`,
      );
      await expect
        .poll(() => control.sh(`${program('busybox')} wget -qO- http://127.0.0.1:${port}`), PATIENT)
        .toBe(pod);
      await control.kill(`forward${port}`);
    }
  });

  test('kubectl top shows both nodes and their pods', async () => {
    await expect.poll(() => kubectl('top nodes --no-headers'), PATIENT).toMatch(/^one +\d+m .*\ntwo +\d+m /);
    await expect
      .poll(() => kubectl('top pods -l app=web --no-headers'), PATIENT)
      .toMatch(/^web-\S+ +\d+m .*\nweb-\S+ +\d+m /);
  });

  test("a node's certificate reads only what its pods need", async () => {
    const asNode = (words: string) => nodes[0]!.sh(`kubectl --kubeconfig /etc/kubernetes/kubelet.conf ${words}`);
    expect(await asNode('get secret password -o name')).toBe('secret/password');
    for (const what of ['secret unused', 'secrets', 'node two', `pod ${await podOn(nodes[1]!)}`]) {
      await expect(asNode(`get ${what}`)).rejects.toThrow('Forbidden');
    }
  });

  test('pods live on while keel kube is killed, with its two child programs, and started again', async () => {
    const containers = async () =>
      (await items('pods -l app=web')).map(({ status }) => [status.containerStatuses[0].containerID, status.podIP]);
    const before = await containers();
    expect(await children()).toHaveLength(2);
    await control.kill('keel');
    await expect.poll(children, PATIENT).toEqual([]);
    for (const [, ip] of before)
      expect(await control.sh(`${program('busybox')} wget -qO- http://${ip}:8080`)).toMatch(/^web-/);
    await startKeel();
    const since = Date.now();
    const renewed = async () =>
      (await items('leases -n kube-node-lease')).map(({ spec }) => Date.parse(spec.renewTime) > since);
    await expect.poll(renewed, PATIENT).toEqual([true, true]);
    expect(await containers()).toEqual(before);
    expect(await kubectl('logs deployment/web')).toBe('first\nsecond');
    await expect.poll(children, PATIENT).toHaveLength(2);
  });

  test('a pod goes to the node of its local volume', async () => {
    await nodes[1]!.sh('mkdir /var/lib/disk');
    writeFileSync(join(dir, 'local.yaml'), LOCAL);
    await kubectl(`apply -f ${dir}/local.yaml`);
    await kubectl('rollout status statefulset/db --timeout 170s');
    await kubectl(`exec db-0 -- sh -c 'echo precious > /data/file'`);
    expect(await nodes[1]!.sh('cat /var/lib/disk/file')).toBe('precious');
  });

  test("a drained node's pods move to the other", async () => {
    await kubectl('drain two --ignore-daemonsets --timeout 170s');
    const ready = async () =>
      (await items('pods -l app=web')).map(({ spec, status }) => [spec.nodeName, status.containerStatuses?.[0].ready]);
    await expect.poll(ready, PATIENT).toEqual([
      ['one', true],
      ['one', true],
    ]);
  });

  test('the drained pod with a local volume waits for its node, and comes back to its data', async () => {
    const scheduled = `get pod db-0 -o 'jsonpath={.status.conditions[?(@.type=="PodScheduled")].reason}'`;
    await expect.poll(() => kubectl(scheduled), PATIENT).toBe('Unschedulable');
    await kubectl('uncordon two');
    await expect.poll(() => kubectl('exec db-0 -- cat /data/file'), PATIENT).toBe('precious');
  });

  test('no request of the two child programs was forbidden', () => {
    expect(
      control
        .log('keel')
        .split('\n')
        .filter((line) => /forbidden: User|exited/.test(line)),
    ).toEqual([]);
  });

  test('a simulated node runs beside them', async () => {
    await control.kill('keel');
    await startKeel('--nodes 1');
    await expect.poll(() => kubectl('top nodes --no-headers'), PATIENT).toMatch(/^node-\d.*\none .*\ntwo /);
    expect(await kubectl('taint nodes -l node.keel/runtime keel=simulated:NoSchedule')).toMatch(
      /^node\/node-\d tainted$/,
    );
    expect(await kubectl(`logs ${await podOn(nodes[0]!)}`)).toBe('first\nsecond');
  });

  test('kubelets renew their client certificates without a token', async () => {
    const renewers = async () =>
      (await items('csr --field-selector spec.signerName=kubernetes.io/kube-apiserver-client-kubelet'))
        .filter(({ status }) => status.certificate)
        .map(({ spec }) => spec.username);
    await expect.poll(renewers, PATIENT).toEqual(expect.arrayContaining(['system:node:one', 'system:node:two']));
  });
});
