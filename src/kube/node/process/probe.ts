/** Probes a container once, with the kubelet's texts. Source: core/v1 Probe. */
import type { Probe } from '../../api/api-types.js';
import type { ProbeOutcome } from '../runtime/runtime.js';
import { portOf } from '../spec/ports.js';
import type { ContainerAccess } from './container-access.js';
import { grpcHealth } from './grpc-health.js';
import { httpGet } from './http-get.js';
import { dial } from './network/dial.js';

const OUTPUT_CHARS_MAX = 10 * 1024;
const PASSED: ProbeOutcome = { ok: true, message: '' };

/** Never rejects. @param spec of the kind Probe: httpGet, tcpSocket, exec or grpc, and timeoutSeconds */
export async function probe(spec: Probe, access: ContainerAccess): Promise<ProbeOutcome> {
  const timeoutMs = (spec.timeoutSeconds ?? 1) * 1000;
  try {
    return failure(await check(spec, access, timeoutMs));
  } catch (err) {
    return failure((err as Error).message);
  }
}

function failure(message: string | null): ProbeOutcome {
  return message === null ? PASSED : { ok: false, message };
}

/** @returns null if the container is healthy */
async function check(spec: Probe, access: ContainerAccess, timeoutMs: number): Promise<string | null> {
  if (spec.exec) return runCommand(spec.exec.command ?? [], access, timeoutMs);
  if (spec.httpGet) {
    const status = await httpGet(spec.httpGet, access, timeoutMs);
    return status >= 200 && status < 400 ? null : `HTTP probe failed with statuscode: ${status}`;
  }
  if (spec.tcpSocket) {
    const { host, port } = spec.tcpSocket;
    (await dial(host || access.host, portOf(port, access.ports), timeoutMs)).destroy();
    return null;
  }
  if (!spec.grpc) throw new Error('missing probe handler');
  return (await grpcHealth(access.host, spec.grpc.port, spec.grpc.service ?? '', timeoutMs)) || null;
}

/** Enforces the timeout here as well: a command that survives its end must not delay the next probe. */
async function runCommand(command: readonly string[], access: ContainerAccess, ms: number): Promise<string | null> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, ms, `command ${JSON.stringify(command.join(' '))} timed out`);
  });
  const run = access.run(command, ms).then(({ status, output }) => {
    return status === 0 ? null : output.slice(0, OUTPUT_CHARS_MAX) || `command exited with ${status}`;
  });
  try {
    return await Promise.race([late, run]);
  } finally {
    clearTimeout(timer);
  }
}
