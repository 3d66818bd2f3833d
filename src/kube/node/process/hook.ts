/** Hooks postStart and preStop. Source: core/v1 LifecycleHandler. */

import type { LifecycleHandler } from '../../api/api-types.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import type { KubeClock } from '../../kit/index.js';
import { sleep } from '../../kit/index.js';
import { portOf } from '../spec/ports.js';
import type { ContainerAccess } from './container-access.js';
import { httpGet } from './http-get.js';
import { dial } from './network/dial.js';

/** Timeout of a hook's request or connection. The hook as a whole may take the pod's grace period. */
const ANSWER_MS = 60_000;

/** @param handler exec, httpGet, sleep or tcpSocket @throws Error with the cause */
export async function runHook(handler: LifecycleHandler, access: ContainerAccess, clock: KubeClock): Promise<void> {
  if (handler.exec) {
    const command: readonly string[] = handler.exec.command ?? [];
    const { status, output } = await access.run(command, 0);
    if (status !== 0) throw new Error(`command '${command.join(' ')}' exited with ${status}: ${output}`);
  } else if (handler.httpGet) {
    // Any status will do, as in the kubelet.
    await httpGet(handler.httpGet, access, ANSWER_MS);
  } else if (handler.sleep) {
    await sleep(clock, secondsToMs(handler.sleep.seconds ?? 0));
  } else if (handler.tcpSocket) {
    const { host, port } = handler.tcpSocket;
    (await dial(host || access.host, portOf(port, access.ports), ANSWER_MS)).destroy();
  } else throw new Error('invalid handler');
}
