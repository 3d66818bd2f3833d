import { Names } from '../../base/dns/name-lookup.js';
import { useOwnResolver } from '../../base/dns/own-resolver.js';
import { ignoreUserSignals } from '../../base/util/runtime/user-signals.js';
import { showAs } from '../../tools/terminal/as-etcd.js';
import { processIo } from '../../tools/terminal/io.js';
import { rawArguments } from '../../tools/terminal/raw-text.js';
import { obeyNohup, obeyStopSignalsAsPid1 } from '../../tools/terminal/stop-signals.js';
import { rememberWorkingDirectory } from '../../tools/terminal/working-directory.js';
import { runCommandLine } from './main.js';
import { movedCommand, runMovedCommand } from './moved-commands.js';
import { ROOT } from './tree.js';

/** Runs this process as keelctl. @returns the exit code */
export function runProgram(): Promise<number> {
  rememberWorkingDirectory();
  ignoreUserSignals();
  obeyNohup();
  useOwnResolver(Names);
  obeyStopSignalsAsPid1();
  // grpc-js names servers by their addresses, which Node notes on stderr: scripts read that.
  process.noDeprecation = true;

  // The arguments are read first, because the new name overwrites them.
  const words = rawArguments(process.argv.slice(2));
  showAs('keelctl');
  const io = processIo();
  const moved = movedCommand(words);
  return moved === null ? runCommandLine(ROOT, words, io) : runMovedCommand(moved, words, io);
}
