/** pods/exec and pods/attach. Sources: core/v1 PodExecOptions, PodAttachOptions. */
import { badRequest } from '../../../api/api-error.js';
import type { AgentCommand, NodeAgents } from '../node-agents.js';
import type { ServerParts } from '../parts.js';
import { isTrue } from '../request-info.js';
import type { StreamName } from '../streaming/client-streams.js';
import { openStreams } from '../streaming/client-streams.js';
import { runProcess } from '../streaming/run-process.js';
import { agentOf, mustUpgrade, podForStream } from './pod-agent.js';
import { containerOf } from './pod-container.js';
import type { SubresourceHandler } from './subresource.js';

/** Runs a command in a container, or attaches to its own process. Refusals are sent before the upgrade. */
export function runHandler(parts: ServerParts, agents: NodeAgents): SubresourceHandler {
  return async (exchange, kind) => {
    const { info } = exchange;
    const pod = await podForStream(parts, exchange, kind);
    const container = containerOf(pod, info.query.get('container'));
    const agent = agentOf(agents, pod, info.subresource);
    const wanted = wantedOf(info.query);
    const command: AgentCommand = {
      container,
      command: info.subresource === 'exec' ? info.query.getAll('command') : [],
      stdin: wanted.has('stdin'),
      tty: wanted.has('resize'),
    };
    if (info.subresource === 'exec' && command.command.length === 0) throw badRequest('you must specify a command');
    mustUpgrade(exchange);
    const client = await openStreams(exchange, wanted);
    if (client === null) return;
    await runProcess(client, { command, start: (it) => agent.run(pod, it), closing: agents.closing });
    await client.close();
  };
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
