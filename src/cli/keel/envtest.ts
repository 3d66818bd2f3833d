/** `keel envtest DIR`: the programs of KUBEBUILDER_ASSETS, which start Keel in place of etcd and kube-apiserver. */
import { chmodSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeDurably } from '../../base/util/files/durable-file.js';
import { hostCommand, TAKE_OFFER } from './envtest-host.js';
import { kubeUsage } from './kube/kube-flags.js';
import { serverUsage } from './server/server-flags.js';

const USAGE = `Usage:

  keel envtest DIR              write etcd, kube-apiserver and kubectl for envtest, which then tests operators on Keel
  keel envtest DIR --cluster    the same, with controllers, the scheduler and a simulated node

  export KUBEBUILDER_ASSETS=DIR                               tests of controller-runtime take them from there
  tar -C DIR -c . | gzip | setup-envtest sideload 1.37.2      or from the store of setup-envtest

`;

/** First argument with which the written `etcd` calls this command. */
const AS_ETCD = '--as-etcd';

/** As a word of a shell. */
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** Runs the kubectl that PATH has besides this one. */
const KUBECTL = `#!/bin/sh
here=$(cd "$(dirname "$0")" && pwd)
IFS=:
for dir in $PATH; do
  [ "$dir" != "$here" ] && [ -x "$dir/kubectl" ] && exec "$dir/kubectl" "$@"
done
echo 'kubectl is not in PATH: install it from https://kubernetes.io/docs/tasks/tools/' >&2
exit 127
`;

/** envtest reads the help of both programs before every start, so the scripts print it without starting Node. */
const script = (help: string, rest: string): string =>
  `#!/bin/sh\n[ "$*" != --help ] || { printf %s ${quoted(help)}; exit; }\n${rest}\n`;

function programs(isCluster: boolean): Record<string, string> {
  const keel = [process.execPath, fileURLToPath(new URL('../keel.js', import.meta.url))].map(quoted).join(' ');
  // A kube-apiserver runs no controllers. The suite's own flags come later, and override these.
  const parts = isCluster ? "'--controllers=*' --nodes=1" : '--controllers=';
  return {
    etcd: script(serverUsage(), `exec ${keel} envtest ${AS_ETCD} "$@"`),
    'kube-apiserver': script(
      kubeUsage(),
      `set -- ${parts} --allow-loopback-services "$@"\n${TAKE_OFFER}exec ${keel} kube "$@"`,
    ),
    kubectl: KUBECTL,
  };
}

export async function envtestCommand(args: readonly string[]): Promise<void> {
  if (args[0] === AS_ETCD) return hostCommand(args.slice(1));
  if (args.some((arg) => arg === '-h' || arg === '--help')) return void process.stdout.write(USAGE);
  const words = args.filter((arg) => arg !== '--cluster');
  const [folder] = words;
  const unknown = words.find((word) => word.startsWith('-'));
  if (unknown !== undefined || folder === undefined || words.length > 1) {
    const fault = unknown === undefined ? 'keel envtest takes one folder' : `unknown flag: ${unknown}`;
    process.stderr.write(`Error: ${fault}\n\n${USAGE}`);
    process.exitCode = 2;
    return;
  }
  if (process.platform === 'win32') {
    process.stderr.write('Error: keel envtest writes shell scripts, which Windows does not run; use it in WSL\n');
    process.exitCode = 1;
    return;
  }
  const dir = resolve(folder);
  try {
    mkdirSync(dir, { recursive: true });
    for (const [name, text] of Object.entries(programs(args.includes('--cluster')))) {
      writeDurably(join(dir, name), text);
      chmodSync(join(dir, name), 0o755);
    }
  } catch (err) {
    process.stderr.write(`Error: ${(err as Error).message}\n`);
    process.exitCode = 1;
    return;
  }
  process.stdout.write(`export KUBEBUILDER_ASSETS=${quoted(dir)}\n`);
}
