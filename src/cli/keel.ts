#!/usr/bin/env node
import { Names } from '../base/dns/name-lookup.js';
import { useOwnResolver } from '../base/dns/own-resolver.js';
import { ignoreUserSignals } from '../base/util/runtime/user-signals.js';
import { isStartedAs, showAs } from '../tools/terminal/as-etcd.js';
import { obeyNohup, obeyStopSignalsAsPid1 } from '../tools/terminal/stop-signals.js';
import { rememberWorkingDirectory } from '../tools/terminal/working-directory.js';

rememberWorkingDirectory();
ignoreUserSignals();
obeyNohup();
useOwnResolver(Names);
obeyStopSignalsAsPid1();
showAs('keel');
const isEtcd = isStartedAs('etcd');

const COMMANDS = [
  ['server', '[flags]', 'start a member with etcd\'s flags; "server" is optional'],
  ['init', 'DIR ...', 'write a production cluster with TLS, users and a backup'],
  ['try', '[flags]', 'try Keel as a temporary learner of a running etcd'],
  ['cluster', 'COMMAND', 'run the local cluster of cluster.config.json'],
  ['kube', '[flags]', 'serve a Kubernetes API on its own member or any etcd v3'],
  ['bench', '[flags]', 'measure the throughput and latency of reads and writes'],
  ['ui', '[URL...]', 'serve the web UI for a running etcd'],
  ['envtest', 'DIR', "write envtest's binaries, to test operators on Keel"],
  ['sim', '[flags]', 'simulate clusters under faults, from one seed'],
  ['completion', 'SHELL', 'print completions for bash, zsh, fish or powershell'],
  ['version', '', 'print the version'],
].map(([name = '', args, short = '']) => ({ name, use: `${name} ${args}`, short }));

const USAGE = `keel: an etcd v3 in TypeScript

Usage:

${COMMANDS.map(({ use, short }) => `  keel ${use.padEnd(17)} ${short}`).join('\n')}

Use "keel COMMAND --help" for more.
`;

let words = process.argv.slice(2);
// "keel help server" and "keel server help" are "keel server --help".
if (words.length === 2 && words.includes('help') && !words[0]?.startsWith('__'))
  words = [...words.filter((word) => word !== 'help'), '--help'];
const [command, ...rest] = words;
if (command === undefined || command === 'server' || command.startsWith('-')) {
  // Scripts search the output of `etcd --help` for flags.
  if (!isEtcd && (command === '-h' || command === '--help')) process.stdout.write(USAGE);
  else {
    const { serverCommand } = await import('./keel/server.js');
    await serverCommand(command === 'server' || command === undefined ? rest : words);
  }
} else if (command === 'init') {
  const { initCommand } = await import('./keel/init.js');
  await initCommand(rest);
} else if (command === 'try') {
  const { tryCommand } = await import('./keel/try.js');
  await tryCommand(rest);
} else if (command === 'cluster') {
  const { clusterCommand } = await import('./keel/cluster.js');
  await clusterCommand(rest);
} else if (command === 'kube') {
  const { kubeCommand } = await import('./keel/kube.js');
  await kubeCommand(rest);
} else if (command === 'bench') {
  const [{ benchCommand }, { fileURLToPath }] = await Promise.all([import('./keel/bench.js'), import('node:url')]);
  await benchCommand(rest, fileURLToPath(new URL('keel.js', import.meta.url)));
} else if (command === 'ui') {
  const { uiCommand } = await import('./keel/ui.js');
  await uiCommand(rest);
} else if (command === 'envtest') {
  const { envtestCommand } = await import('./keel/envtest.js');
  await envtestCommand(rest);
} else if (command === 'version') {
  const { serverCommand } = await import('./keel/server.js');
  await serverCommand(['--version']);
} else if (['completion', '__complete', '__completeNoDesc'].includes(command)) {
  const { completionCommand } = await import('./keel/completion.js');
  await completionCommand(words, COMMANDS);
} else if (command === 'gateway' || command === 'grpc-proxy') {
  process.stderr.write(
    `Error: keel has no ${command}, since etcd's own works in front of Keel: run "etcd ${command} start --endpoints HOST:2379,..."\n`,
  );
  process.exitCode = 1;
} else if (command === 'help') {
  process.stdout.write(USAGE);
} else if (command === 'sim') {
  // A program of its own: nothing may import the simulator.
  const { fileURLToPath } = await import('node:url');
  process.argv = [process.execPath, fileURLToPath(new URL('../sim/selftest/main.js', import.meta.url)), ...rest];
  await import(new URL('../sim/selftest/main.js', import.meta.url).href);
} else {
  process.stderr.write(await unknown(command));
  process.exitCode = 1;
}

async function unknown(word: string): Promise<string> {
  const { didYouMean } = await import('../base/util/text/did-you-mean.js');
  const { ROOT } = await import('./keelctl/tree.js');
  const isClients = ROOT.commands?.some(({ name }) => name === word);
  const meant = isClients
    ? `\nDid you mean keelctl ${word}?`
    : didYouMean(word, [...COMMANDS.map(({ name }) => name), 'help']);
  const { withProgramPaths } = await import('./common/hints.js');
  return withProgramPaths(`Error: unknown command "${word}"${meant}\nUse "keel --help" for the commands there are.\n`);
}
