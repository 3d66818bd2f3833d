import { spawnSync } from 'node:child_process';
import { LOOPBACK_ONLY, noNamespace } from '../support/network/loopback-only.js';
import { missingProgram } from '../support/programs/binaries.js';

/**
 * Runs this program again with loopback alone, since a kube-apiserver dials the made-up addresses in objects.
 * @returns the exit status of that run, or undefined within it
 */
export function rerunOnLoopback(): number | undefined {
  if (process.env.KEEL_TEST_IN_NAMESPACE !== undefined) return undefined;
  const reason = missingProgram('kube-apiserver') ?? missingProgram('etcd') ?? noNamespace();
  if (reason) throw new Error(reason);
  const [command, ...args] = [...LOOPBACK_ONLY, ...process.argv];
  const env = { ...process.env, KEEL_TEST_IN_NAMESPACE: '1' };
  return spawnSync(command!, args, { stdio: 'inherit', env }).status ?? 2;
}
