/** Runs Kubernetes' conformance tests against a fresh `keel kube` whose node runs their programs. */
import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, createWriteStream, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { findProgram, KEEL_PROGRAM } from '../../../support/programs/binaries.js';
import { MemberProcess } from '../../../support/servers/member-process.js';

const READY_MS = 180_000;

/** Labels of tests that need no feature gate, no special cluster and no access to its machines. */
const UNMARKED = '!Conformance && Feature: isEmpty && !Alpha && !Beta && !Disruptive && !Flaky';

export interface ConformanceOptions {
  /** Program of the tests; agnhost and sample-apiserver are beside it. */
  readonly program: string;
  /** Folder for the cluster and the log of the tests. */
  readonly dir: string;
  /** Regular expressions for the names of tests. */
  readonly focus: string;
  readonly skip?: string;
  /** Runs the tests of stable features that are not marked as conformance instead. */
  readonly unmarked?: boolean;
  readonly onTest?: (test: TestOutcome) => void;
}

export interface TestOutcome {
  readonly name: string;
  readonly seconds: number;
  /** First failure; undefined if the test passed. */
  readonly failure?: string;
}

/** Writes what the image of agnhost has at its root. */
function writeAgnhostFiles(dir: string, program: string): string {
  for (const name of ['uploads', 'certificates']) mkdirSync(join(dir, name), { recursive: true });
  for (const name of ['agnhost', 'agnhost-2']) symlinkSync(program, join(dir, name));
  const { key, cert } = makeCertificate({ commonName: 'localhost', hosts: ['localhost'] });
  writeFileSync(join(dir, 'certificates', 'localhost.key'), key);
  writeFileSync(join(dir, 'certificates', 'localhost.crt'), cert);
  return dir;
}

/** Tests move /localhost.crt to /tmp, so that probes fail. It is copied, since the files of an image are mount points. */
const AGNHOST = 'cp /certificates/* / 2>/dev/null; exec /agnhost "$@"';

const SERVER = `require('http').createServer(({ url }, answer) =>
  require('fs').readFile('.' + url.replace(/\\/$/, '/index.html'), (err, text) =>
    answer.writeHead(err ? 404 : 200).end(text))).listen(80)`;

/** Web server with one file. */
function site(workingDir: string, file: string, text: string) {
  const script = `echo '${text}' >${file}; exec "$0" -e "$1"`;
  return { cmd: ['sh', '-c', script, process.execPath, SERVER], workingDir, volumes: [workingDir, '/tmp', '/var/tmp'] };
}

/** Images that the tests name, as programs of this machine. etcd is Keel. */
function writeImages(dir: string, programs: string): string {
  const bin = join(dir, 'bin');
  const { status, stderr } = spawnSync(process.execPath, [KEEL_PROGRAM, 'envtest', bin], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`keel envtest ${bin}: ${stderr}`);
  // Some pods run as other users, who may not read the home directory in which these programs were built.
  const copyOf = (name: string): string => {
    copyFileSync(join(programs, name), join(dir, `${name}-program`));
    return join(dir, `${name}-program`);
  };
  const agnhost = copyOf('agnhost');
  const web = site('/usr/share/nginx/html', 'index.html', 'ok');
  const file = join(dir, 'images.json');
  const tests = 'registry.k8s.io/e2e-test-images';
  const escalating = join(dir, 'nonewprivs');
  if (existsSync(join(programs, 'nonewprivs'))) {
    copyFileSync(join(programs, 'nonewprivs'), escalating);
    // This setuid file shows whether a program can run as its owner.
    chmodSync(escalating, 0o4755);
  }
  const images = {
    [`${tests}/nautilus`]: site('/nautilus', 'data.json', '{ "image": "nautilus.jpg" }'),
    'registry.k8s.io/pause': { entrypoint: [agnhost], cmd: ['pause'] },
    'registry.k8s.io/etcd': { entrypoint: [], workingDir: '/usr/local/bin', files: bin },
    [`${tests}/agnhost`]: {
      entrypoint: ['/bin/sh', '-c', AGNHOST, 'sh'],
      volumes: ['/tmp'],
      cmd: ['pause'],
      workingDir: '/',
      // A pod with a command of its own skips the copy in the entrypoint.
      env: { CERT_FILE: '/certificates/localhost.crt', KEY_FILE: '/certificates/localhost.key' },
      files: writeAgnhostFiles(join(dir, 'agnhost'), agnhost),
    },
    [`${tests}/busybox`]: { entrypoint: [], cmd: ['sh'] },
    [`${tests}/glibc-dns-testing`]: { entrypoint: [agnhost], cmd: ['pause'] },
    [`${tests}/nginx`]: web,
    [`${tests}/nonewprivs`]: { cmd: [escalating] },
    [`${tests}/sample-apiserver`]: { entrypoint: [copyOf('sample-apiserver')] },
  };
  writeFileSync(file, JSON.stringify(images));
  return file;
}

/** @returns undefined for text between tests */
export function outcomeOf(block: string): TestOutcome | undefined {
  const end = /^• (?:\[(?:FAILED|TIMEDOUT|PANICKED|INTERRUPTED)\] )?\[([\d.]+) seconds\]/m.exec(block);
  const name = /^\[sig-.*?(?= \[Conformance\]| \[sig-|$)/m.exec(block)?.[0];
  if (end === null || name === undefined) return undefined;
  const seconds = Number(end[1]);
  if (end[0].startsWith('• [') && /\d/.test(end[0].charAt(3))) return { name, seconds };
  return {
    name,
    seconds,
    failure: /^ {2}\[\w+\] (?!in \[)(.+)/m.exec(block.slice(end.index))?.[1] ?? 'no reason given',
  };
}

export async function runConformance(options: ConformanceOptions): Promise<TestOutcome[]> {
  const { program, dir, focus, skip, unmarked, onTest } = options;
  mkdirSync(dir, { recursive: true });
  const kubeconfig = join(dir, 'kubeconfig');
  const kube = new MemberProcess({
    kind: 'keel',
    name: 'keel kube',
    command: 'kube',
    ready: 'keel: export KUBECONFIG',
    logFile: join(dir, 'kube.log'),
    flags: [
      `--data-dir=${join(dir, 'kube')}`,
      `--kubeconfig=${kubeconfig}`,
      `--images=${writeImages(dir, dirname(program))}`,
      '--node=process',
      // Interfaces of the real machine are not for tests to change.
      ...(process.env.KEEL_OWN_NETWORK === undefined ? ['--pod-network=machine'] : []),
      // A conformance test waits for a compaction.
      '--etcd-compaction-interval=2m30s',
      // Some tests need two.
      '--node-name=east,west',
      '--secure-port=0',
    ],
  });
  kube.start();
  try {
    await kube.ready(READY_MS);
    const args = [
      '--provider=skeleton',
      `--kubeconfig=${kubeconfig}`,
      `--kubectl-path=${findProgram('kubectl')}`,
      '--disable-log-dump',
      '--ginkgo.no-color',
      '--ginkgo.v',
      '--ginkgo.timeout=5h',
      `--ginkgo.focus=${focus}`,
      `--ginkgo.label-filter=${unmarked ? UNMARKED : 'Conformance'}`,
      ...(skip === undefined ? [] : [`--ginkgo.skip=${skip}`]),
    ];
    const tests = spawn(program, args, { cwd: dir, stdio: ['ignore', 'pipe', 'ignore'] });
    const log = createWriteStream(join(dir, 'tests.log'));
    const outcomes: TestOutcome[] = [];
    let block = '';
    for await (const line of createInterface({ input: tests.stdout })) {
      log.write(`${line}\n`);
      if (!/^-{20,}$/.test(line)) {
        block += `${line}\n`;
        continue;
      }
      const outcome = outcomeOf(block);
      block = '';
      if (outcome === undefined) continue;
      outcomes.push(outcome);
      onTest?.(outcome);
    }
    log.end();
    return outcomes;
  } finally {
    await kube.stop(30_000);
  }
}
