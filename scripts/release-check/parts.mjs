// @ts-check
/**
 * The parts of `npm run check:release`, in the order in which they run. test/repo/release-check.test.ts fails if a test file or a
 * suite belongs to none of them.
 */
import { readFileSync } from 'node:fs';

/** @typedef {import('./run.mjs').Part} Part */

/** These arguments of `npm run tools` install the system's packages, and every tool that is not optional. */
const USUAL = '--system';
const KUBELETS = 'kubectl kubernetes kubernetes-node containers coredns';

/** @param {string} nameAndArguments */
const suite = (nameAndArguments) => `npm run suite -- ${nameAndArguments}`;
/** @param {string[]} files */
const testAll = (...files) => `npm run test:all -- ${files.join(' ')}`;

/** Each area is a part that runs its extended tests with fixed seeds. */
const AREAS = {
  store: ['test/base/', 'test/store/'],
  e2e: ['test/e2e/'],
  sim: ['test/sim/', 'test/faults/'],
  client: ['test/client/', 'test/testing/'],
  cli: ['test/cli/', 'test/bench/'],
  cluster: ['test/cluster/'],
  kube: ['test/kube/'],
  deploy: ['test/deploy/'],
  ui: ['test/ui/'],
  docs: ['test/docs/', 'test/repo/', 'test/suites/', 'test/support/'],
};

const GUEST_PROGRAMS = ['mmdebstrap', 'linux.uml', 'qemu-aarch64', 'buildah'];

/**
 * With the gate and the areas, these parts must end within two hours on two cores.
 * @type {Part[]}
 */
const SHORT_FORMS = [
  { name: 'faults', about: 'ten minutes of the fault search', steps: ['npm run test:faults -- --seconds 600'] },
  {
    name: 'power-cuts',
    about: 'power cuts on ext4, with a real kernel',
    programs: GUEST_PROGRAMS,
    steps: [suite('guest --only crash --file-systems ext4')],
  },
  {
    name: 'robustness',
    about: "etcd's robustness tests",
    tools: 'etcd-3.7',
    programs: ['go'],
    steps: [suite('etcd --only robustness')],
  },
  {
    name: 'package',
    about: 'the package on the oldest and the newest Node',
    tools: 'node-20.0 node-26',
    steps: ['npm run suite -- package --nodes 20.0,26'],
  },
];

/** @type {Part[]} */
const SUITES = [
  {
    name: 'nodes',
    about: 'the package on Node 20 to 26, Bun, Deno, Jest and Yarn; the libraries on Node 20',
    tools: 'kubectl node-20.0 node-22 node-26 bun deno jest yarn',
    steps: [
      'PATH="$KEEL_TOOLS/node-20/bin:$PATH" npm test -- --quick test/client/ test/kube/kit/ test/testing/',
      'npm run suite -- package --nodes 20,20.0,22,24,26 --bun --deno --jest --yarn --tutorial',
      'npm run suite -- package --git',
      suite('system'),
    ],
  },
  {
    name: 'seeds',
    about: '500 new seeds of the simulator, and clusters with and without leadership transfer',
    steps: ['npm run sim -- --seeds 500', suite('hand-overs'), suite('hand-overs --from 613511216 --seeds 1')],
  },
  {
    name: 'mutants',
    about: 'the fault tests and keel/sim find their known bugs',
    steps: ['npm run sim -- mutants', suite('planted'), suite('user-programs')],
  },
  {
    name: 'gate-bugs',
    about: 'the gate fails for each bug that is planted in code that no simulator runs',
    tools: 'chromium cc ip etcd-3.5 etcd-3.7 kubectl seaweedfs',
    steps: [suite('gate-bugs')],
  },
  {
    name: 'corpus',
    about: 'keel/sim tests ordinary services on Node 20 and 24',
    tools: 'service-libraries node-26',
    steps: [
      ...['20', '26'].map((node) => `PATH="$KEEL_TOOLS/node-${node}/bin:$PATH" ${testAll('test/sim/user/')}`),
      suite('sim-corpus'),
      `PATH="$KEEL_TOOLS/node-20/bin:$PATH" ${suite('sim-corpus')}`,
    ],
  },
  {
    name: 'freeze',
    about: 'the previous release writes a fixture of its stored data',
    tools: 'etcd-3.5 keel-previous',
    steps: [suite('freeze --out "$(mktemp -d)"')],
  },
  { name: 'kill', about: '100 cycles of kill -9', steps: [suite('kill')] },
  {
    name: 'slips',
    about: "an operator's slips with a running member's directories, and rescues of damaged stores",
    steps: [suite('slips'), suite('rescues')],
  },
  {
    name: 'mixed',
    about: 'clusters of Keel and etcd 3.5, and of Keel and etcd 3.7',
    tools: 'etcd-3.5 etcd-3.7',
    steps: [suite('mixed'), `KEEL_TEST_ETCD_BIN="$KEEL_TOOLS/etcd-3.7/bin/etcd" ${suite('mixed')}`],
  },
  {
    name: 'differential',
    about: 'random requests and workloads beside etcd 3.7',
    tools: 'etcd-3.7',
    steps: [
      suite('differential'),
      suite('workloads --runs 50'),
      suite('workloads --seed 215242523 --runs 1'),
      suite('workloads --seed 64702638 --runs 1'),
      suite('workloads --file test/suites/guarded-delete.json'),
    ],
  },
  {
    name: 'etcd',
    about: "etcd's common and end-to-end tests",
    tools: 'etcd-3.7',
    programs: ['go'],
    steps: [suite('etcd --only common'), suite('etcd --only e2e')],
  },
  {
    name: 'hosts',
    about: 'faults of hosts and network links, beside etcd 3.7',
    tools: 'etcd-3.7',
    programs: ['go', 'cc', 'ip', 'tc', 'unshare', 'nsenter'],
    steps: [
      suite('hosts --etcd "$KEEL_TOOLS/etcd-3.7/bin/etcd"'),
      suite('hosts --etcd "$KEEL_TOOLS/etcd-3.7/bin/etcd" --pairs 100'),
      suite('hosts --etcd "$KEEL_TOOLS/etcd-3.7/bin/etcd" --pairs 1 --seed 223393006'),
    ],
  },
  {
    name: 'failover',
    about: "etcd's Go client, with client failover and without it",
    tools: 'etcd-3.7 nginx',
    programs: ['go'],
    steps: [suite('failover')],
  },
  {
    name: 'clients',
    about: 'the client libraries of other languages',
    tools: 'etcd-3.5 kubernetes grpc-java',
    programs: ['go', 'python3', 'java', 'mvn', 'cargo', 'ruby'],
    steps: [
      suite('clients'),
      testAll('test/e2e/interop/client-limits.test.ts', 'test/e2e/interop/impatient-clients.test.ts'),
    ],
  },
  {
    name: 'patroni',
    about: 'Patroni keeps two PostgreSQL servers, and six clients meet changes of users',
    programs: ['patroni', 'go', 'java', 'mvn'],
    steps: [testAll('test/e2e/interop/patroni.long.test.ts', 'test/e2e/interop/lost-access.long.test.ts')],
  },
  { name: 'fuzz', about: 'half a minute of generated inputs for each parser', steps: [suite('fuzz --minutes 0.5')] },
  {
    name: 'memory',
    about: 'members stay within their memory budget',
    steps: [suite('memory'), suite('memory-mixes --runs 100')],
  },
  { name: 'limits', about: 'keelctl top and keelctl limit, under load', steps: [suite('top'), suite('floods')] },
  {
    name: 'quotas',
    about: 'tenants and a custom resource run away under quotas',
    tools: 'etcd-3.5 kubernetes',
    steps: [suite('tenants'), suite('kube-quota')],
  },
  { name: 'soak', about: 'ten minutes of churn', steps: [suite('soak')] },
  { name: 'quiet-soak', about: "90 minutes of a small Kubernetes cluster's traffic", steps: [suite('soak --quiet')] },
  {
    name: 'large-store',
    about: 'a store of 20 GB, which needs 30 GB of disk',
    steps: [`KEEL_TEST_GIGABYTES=20 ${testAll('test/e2e/large-database.long.test.ts')}`],
  },
  {
    name: 'guest',
    about: 'power cuts, memory limits, systemd, Docker and ARM64, on a real kernel',
    programs: GUEST_PROGRAMS,
    steps: [testAll('test/e2e/systems/guest.long.test.ts'), suite('guest --only crash')],
  },
  {
    name: 'musl',
    about: 'members on the C library of Alpine Linux',
    tools: 'node-musl',
    steps: [testAll('test/e2e/systems/musl.long.test.ts')],
  },
  {
    name: 'windows',
    about: "Windows' node.exe under Wine",
    programs: ['wine'],
    steps: [suite('windows')],
  },
  {
    name: 'kube-differential',
    about: "requests, expressions and scenarios beside Kubernetes' own programs",
    tools: 'etcd-3.5 kubernetes',
    steps: [suite('kube-differential'), suite('cel'), suite('control-planes'), suite('control-planes --drawn 200')],
  },
  {
    name: 'kube-faults',
    about: 'operators and control planes under faults',
    steps: [suite('kube-faults'), suite('kube-chaos')],
  },
  {
    name: 'conformance',
    about: "Kubernetes' conformance tests",
    tools: 'kubectl',
    programs: ['go', 'dig', 'nslookup', 'nc'],
    steps: [suite('conformance --skip-known'), testAll('test/kube/conformance.long.test.ts')],
  },
  {
    name: 'kubelets',
    about: 'real kubelets join keel kube',
    tools: `${KUBELETS} docker-registry`,
    steps: [testAll('test/kube/real-nodes.long.test.ts', 'test/kube/kubelet-record.long.test.ts')],
  },
  {
    name: 'chart',
    about: 'the image, the manifests and the Helm chart on real kubelets',
    tools: `${KUBELETS} helm seaweedfs docker-registry etcd-3.5 etcd-3.7 keel-previous`,
    programs: ['buildah'],
    steps: [
      testAll(
        'test/deploy/release.long.test.ts',
        'test/deploy/statefulset.long.test.ts',
        'test/deploy/chart/kubelets.long.test.ts',
        'test/deploy/chart/sequences.long.test.ts',
      ),
    ],
  },
  {
    name: 'headlamp',
    about: 'the Headlamp dashboard on keel kube',
    programs: ['headlamp-server', 'chromium'],
    steps: [testAll('test/ui/headlamp.long.test.ts')],
  },
];

/**
 * The areas leave these files to the parts above, so that one missing program does not keep a whole area from passing.
 * A step that begins with a variable runs another form of its file, which therefore stays in its area.
 */
const IN_SUITES = SUITES.flatMap(({ steps }) => steps.filter((step) => step.startsWith('npm run test:all')))
  .flatMap((step) => step.split(' '))
  .filter((word) => word.endsWith('.test.ts'));

const IN_GATE = readFileSync(new URL('../../.ci/tests', import.meta.url), 'utf8').match(/^[^#\s]+/gm) ?? [];

/** @param {string[]} directories @param {string[]} elsewhere @returns the arguments with which Vitest runs an area */
function filesIn(directories, elsewhere) {
  const others = elsewhere.filter((file) => directories.some((directory) => file.startsWith(directory)));
  return [...directories, ...others.map((file) => `--exclude=${file}`)].join(' ');
}

/** @type {Part} */
const LONG = {
  name: 'long',
  about: 'the tests of all areas with larger inputs and new seeds, and the long tests',
  tools: USUAL,
  steps: Object.values(AREAS).map((directories) => testAll(filesIn(directories, IN_SUITES))),
};

/** @type {Part[]} */
export const PARTS = [
  { name: 'gate', about: '.ci/run', steps: ['npm run ci'] },
  ...Object.entries(AREAS).map(([name, directories]) => ({
    name,
    about: `the extended tests in ${directories.join(', ')} that the gate leaves out`,
    tools: USUAL,
    steps: [`npm run test:extended -- --repeat-timeouts ${filesIn(directories, [...IN_SUITES, ...IN_GATE])}`],
  })),
  ...SHORT_FORMS,
  ...[LONG, ...SUITES].map((part) => ({ ...part, isFurther: true })),
];
