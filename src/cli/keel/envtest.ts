/** `keel envtest DIR`: the programs of KUBEBUILDER_ASSETS, which start Keel in place of etcd and kube-apiserver. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const USAGE = `Usage:

  keel envtest DIR    write etcd, kube-apiserver and kubectl for envtest, which then tests operators on Keel

  export KUBEBUILDER_ASSETS=DIR                               tests of controller-runtime take them from there
  tar -C DIR -c . | gzip | setup-envtest sideload 1.37.2      or from the store of setup-envtest

`;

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

export function envtestCommand(args: readonly string[]): void {
  const [folder] = args;
  const isHelp = args.some((arg) => arg === '-h' || arg === '--help');
  if (isHelp) return void process.stdout.write(USAGE);
  if (folder === undefined || folder.startsWith('-') || args.length > 1) {
    process.stderr.write(`Error: keel envtest takes one folder\n\n${USAGE}`);
    process.exitCode = 2;
    return;
  }
  if (process.platform === 'win32') {
    process.stderr.write('Error: keel envtest writes shell scripts, which Windows does not run; use it in WSL\n');
    process.exitCode = 1;
    return;
  }
  const keel = [process.execPath, fileURLToPath(new URL('../keel.js', import.meta.url))].map(quoted).join(' ');
  // A kube-apiserver runs no controllers.
  const programs = {
    etcd: `#!/bin/sh\nexec ${keel} server "$@"\n`,
    'kube-apiserver': `#!/bin/sh\nexec ${keel} kube --controllers= "$@"\n`,
    kubectl: KUBECTL,
  };
  const dir = resolve(folder);
  try {
    mkdirSync(dir, { recursive: true });
    for (const [name, text] of Object.entries(programs)) {
      writeFileSync(join(dir, name), text);
      chmodSync(join(dir, name), 0o755);
    }
  } catch (err) {
    process.stderr.write(`Error: ${(err as Error).message}\n`);
    process.exitCode = 1;
    return;
  }
  process.stdout.write(`export KUBEBUILDER_ASSETS=${quoted(dir)}\n`);
}
