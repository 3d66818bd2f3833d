/** pods/exec and pods/attach. Sources: core/v1 PodExecOptions, PodAttachOptions. */
import { badRequest } from '../../../api/api-error.js';
import { KubeletStreams } from '../kubelets/kubelet-streams.js';
import type { AgentCommand } from '../node-agents.js';
import type { ServerParts } from '../parts.js';
import { isTrue } from '../request-info.js';
import type { StreamName } from '../streaming/client-streams.js';
import { openStreams } from '../streaming/client-streams.js';
import { runProcess } from '../streaming/run-process.js';
import type { NodeAccess } from './pod-agent.js';
import { agentOf, mustUpgrade, podForStream } from './pod-agent.js';
import { containerOf } from './pod-container.js';
import type { SubresourceHandler } from './subresource.js';

/** Runs a command in a container, or attaches to its own process. Refusals are sent before the upgrade. */
export function runHandler(parts: ServerParts, nodes: NodeAccess): SubresourceHandler {
  return async (exchange, kind) => {
    const { info } = exchange;
    const pod = await podForStream(parts, exchange, kind);
    const container = containerOf(pod, info.query.get('container'));
    const agent = await agentOf(parts, nodes, pod, exchange);
    const wanted = wantedOf(info.query);
    const command: AgentCommand = {
      container,
      command: info.subresource === 'exec' ? info.query.getAll('command') : [],
      stdin: wanted.has('stdin'),
      tty: wanted.has('resize'),
    };
    if (info.subresource === 'exec' && command.command.length === 0) throw badRequest('you must specify a command');
    mustUpgrade(exchange);
    if (agent instanceof KubeletStreams)
      return agent.upgrade(info.subresource, container, kubeletQuery(command, wanted));
    const client = await openStreams(exchange, wanted);
    if (client === null) return;
    await runProcess(client, { command, start: (it) => agent.run(pod, it), closing: nodes.agents.closing });
    await client.close();
  };
}

/** Kubelets have names of their own for the streams. */
const KUBELET_NAMES = { stdin: 'input', stdout: 'output', stderr: 'error', resize: 'tty' } as const;

function kubeletQuery({ command }: AgentCommand, wanted: ReadonlySet<StreamName>): URLSearchParams {
  const query = new URLSearchParams();
  for (const word of command) query.append('command', word);
  for (const name of wanted) if (name !== 'error') query.set(KUBELET_NAMES[name], '1');
  return query;
}

/** @throws ApiError 400 */
function wantedOf(query: URLSearchParams): Set<StreamName> {
  const asked = (name: string): boolean => isTrue(query.get(name));
  const tty = asked('tty');
  const wanted = new Set<StreamName>();
  for (const name of ['stdin', 'stdout', 'stderr'] as const) if (asked(name)) wanted.add(name);
  // A terminal has only one output.
  if (tty) wanted.delete('stderr');
  if (wanted.size === 0) throw badRequest('you must specify at least 1 of stdin, stdout, stderr');
  if (tty) wanted.add('resize');
  return wanted.add('error');
}
