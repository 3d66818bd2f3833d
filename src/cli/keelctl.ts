#!/usr/bin/env node
import { useOwnResolver } from '../base/dns/own-resolver.js';
import { ignoreUserSignals } from '../base/util/user-signals.js';
import { showAs } from './as-etcd.js';
import { processIo } from './ctl/io.js';
import { runCommandLine } from './ctl/main.js';
import { rawArguments } from './ctl/raw-text.js';
import { ROOT } from './ctl/tree.js';
import { movedCommand, runMovedCommand } from './moved-commands.js';
import { obeyNohup, obeyStopSignalsAsPid1 } from './stop-signals.js';

ignoreUserSignals();
obeyNohup();
useOwnResolver();
obeyStopSignalsAsPid1();
// grpc-js names servers by their addresses, which Node notes on stderr: scripts read that.
process.noDeprecation = true;

// The arguments are read first, because the new name overwrites them.
const words = rawArguments(process.argv.slice(2));
showAs('keelctl');
const io = processIo();
const moved = movedCommand(words);
process.exit(await (moved === null ? runCommandLine(ROOT, words, io) : runMovedCommand(moved, words, io)));
