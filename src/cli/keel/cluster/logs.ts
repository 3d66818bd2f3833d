import { createReadStream, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { dataDirOf, findCluster, logFilePath, readRunFile } from '../../../cluster/index.js';
import { processIo } from '../../../tools/terminal/io.js';
import type { CommandLine } from './command-line.js';

const POLL_MS = 100;

/** `keel cluster logs`. The log of a stopped cluster stays until the next `up` that writes one. */
export async function logs({ file, names: [name], flags }: CommandLine): Promise<void> {
  const found = await findCluster(file);
  if (found !== null && !found.run.isDetached && !found.run.hasLog) {
    throw new Error(
      `the cluster was started without --detach, so its output is in the terminal of process ${found.run.pid}`,
    );
  }
  const dataDir = found?.dataDir ?? dataDirOf(file).dataDir;
  if (!existsSync(logFilePath(dataDir))) {
    throw new Error(
      `there is no ${logFilePath(dataDir)}; "keel cluster up --detach" writes it, and --config FILE names another cluster`,
    );
  }
  let count = 0;
  const io = processIo();
  const print = (line: string): void => {
    if (name !== undefined && !line.startsWith(`${name} `) && !line.startsWith(`keel: ${name} `)) return;
    count++;
    io.out(`${line}\n`);
  };
  await followLog(dataDir, print, async () => flags.has('follow') && (await readRunFile(dataDir)) !== null);
  if (count === 0 && name !== undefined) process.stderr.write(`keel: the log has no line of a member "${name}"\n`);
}

/** Reads the log of a cluster, and follows it for as long as `mayGrow` holds. */
export async function followLog(
  dataDir: string,
  onLine: (line: string) => void,
  mayGrow: () => Promise<boolean>,
): Promise<void> {
  let start = 0;
  let unfinished = '';
  for (; ; await sleep(POLL_MS)) {
    const isLastRead = !(await mayGrow());
    // Latin-1 keeps the bytes of a character that two reads have split.
    for await (const chunk of createReadStream(logFilePath(dataDir), { start, encoding: 'latin1' })) {
      start += chunk.length;
      const lines = `${unfinished}${chunk}`.split('\n');
      unfinished = lines.pop()!;
      for (const line of lines) onLine(Buffer.from(line, 'latin1').toString());
    }
    if (isLastRead) return;
  }
}
