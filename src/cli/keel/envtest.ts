/** `keel envtest DIR`: the programs of KUBEBUILDER_ASSETS, which start Keel in place of etcd and kube-apiserver. */

import { chmodSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeDurably } from '../../base/util/files/durable-file.js';
import { shellWord, shellWords } from '../../base/util/text/shell-word.js';
import { FlagError, wantsHelp } from '../common/flags.js';
import { boolFlag, flagsHelp, parseFlags, reportError } from '../common/keel-flags.js';
import { hostCommand, TAKE_OFFER } from './envtest-host.js';
import { kubeUsage } from './kube/kube-flags.js';
import { serverUsage } from './server/server-flags.js';

export const ENVTEST_FLAGS = [boolFlag('cluster', 'add controllers, the scheduler and a simulated node')];

const USAGE = `Usage:

  keel envtest DIR [flags]    write etcd, kube-apiserver and kubectl for envtest, which then tests operators on Keel

${flagsHelp(ENVTEST_FLAGS)}

  export KUBEBUILDER_ASSETS=DIR                               tests of controller-runtime take them from there
  tar -C DIR -c . | gzip | setup-envtest sideload 1.37.2      or from the store of setup-envtest

`;

/** First argument with which the written `etcd` calls this command. */
const AS_ETCD = '--as-etcd';

/** As a word of a shell. */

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
  `#!/bin/sh\n[ "$*" != --help ] || { printf %s ${shellWord(help)}; exit; }\n${rest}\n`;

function programs(isCluster: boolean): Record<string, string> {
  const keel = shellWords([process.execPath, fileURLToPath(new URL('../keel.js', import.meta.url))]);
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
  if (wantsHelp(args)) return void process.stdout.write(USAGE);
  try {
    const { flags, words } = parseFlags(ENVTEST_FLAGS, args);
    if (words.length !== 1) throw new FlagError('keel envtest takes one directory');
    if (process.platform === 'win32')
      throw new Error('keel envtest writes shell scripts, which Windows does not run; use it in WSL');
    const dir = resolve(words[0]!);
    mkdirSync(dir, { recursive: true });
    for (const [name, text] of Object.entries(programs(flags.bool('cluster')))) {
      writeDurably(join(dir, name), text);
      chmodSync(join(dir, name), 0o755);
    }
    process.stdout.write(`export KUBEBUILDER_ASSETS=${shellWord(dir)}\n`);
  } catch (err) {
    reportError('envtest', err as Error);
  }
}
