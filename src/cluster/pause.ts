import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';

/**
 * Stops a process with SIGSTOP. A stopped member cannot notice that this process was killed, and would keep its ports for
 * ever. So a shell waits for the end of a pipe from this process, and then sends SIGCONT.
 * @returns a function that resumes the process, and resolves when that shell has exited
 */
export function pauseProcess(child: ChildProcess): () => Promise<void> {
  const guard = spawn('/bin/sh', ['-c', `read _; kill -CONT ${child.pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // On a system without a shell, the pause works without its guard.
  const exited = new Promise((resolve) => guard.once('exit', resolve).on('error', resolve));
  const resume = async (): Promise<void> => {
    child.off('exit', resume).kill('SIGCONT');
    guard.kill('SIGKILL');
    await exited;
  };
  child.once('exit', resume).kill('SIGSTOP');
  return resume;
}
