import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { noNamespace } from '../support/network/loopback-only.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const programs = needs('kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd');
const options = { ...skipFor(noNamespace()), ...programs, timeout: 900_000 };

test("Keel's controllers and scheduler leave the same objects as those of Kubernetes", options, async () => {
  const child = spawn(process.execPath, [join(REPO_ROOT, 'scripts', 'suite.mjs'), 'control-planes']);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const [status] = await once(child, 'close');
  expect(status, output).toBe(0);
  expect(output).toMatch(/ 0 failed; \d{3,} objects were equal/);
});
