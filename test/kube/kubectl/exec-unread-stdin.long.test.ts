import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { describeKubectl, kubectlBinary } from '../support/kubectl.js';
import { ProcessAgent } from '../support/process-agent.js';

const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'p' },
  spec: { nodeName: 'here', containers: [{ name: 'c', image: 'x' }] },
};

describeKubectl(
  'kubectl exec -i',
  (kubectl) => {
    // kubectl gives a connection up on which it has heard no pong for a minute. More than the system's buffers hold it
    // cannot send late in any case: it has a limit of its own for that.
    test('a command may leave its stdin unread for more than a minute', async () => {
      await kubectl().run(`create -f ${kubectl().file('pod.json', JSON.stringify(POD))}`);
      const line = `head -c 1000000 /dev/zero | ${kubectlBinary} exec -i p -- sh -c 'sleep 75; wc -c'`;
      const child = spawn('sh', ['-c', line], { env: kubectl().env(), stdio: ['ignore', 'pipe', 'inherit'] });
      let said = '';
      child.stdout.on('data', (piece) => {
        said += piece;
      });
      await new Promise((resolve) => child.once('close', resolve));
      expect([child.exitCode, said.trim()]).toEqual([0, '1000000']);
    }, 150_000);
  },
  { agents: new ProcessAgent() },
);
