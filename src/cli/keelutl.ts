#!/usr/bin/env node
import { Names } from '../base/dns/name-lookup.js';
import { useOwnResolver } from '../base/dns/own-resolver.js';
import { ignoreUserSignals } from '../base/util/runtime/user-signals.js';
import { showAs } from '../tools/terminal/as-etcd.js';
import { processIo } from '../tools/terminal/io.js';
import { rawArguments } from '../tools/terminal/raw-text.js';
import { obeyNohup, obeyStopSignalsAsPid1 } from '../tools/terminal/stop-signals.js';
import { rememberWorkingDirectory } from '../tools/terminal/working-directory.js';
import { runUtility } from './keelutl/main.js';
import { UTILITY } from './keelutl/tree.js';

rememberWorkingDirectory();
ignoreUserSignals();
obeyNohup();
useOwnResolver(Names);
obeyStopSignalsAsPid1();
// The arguments are read first, because the new name overwrites them.
const words = rawArguments(process.argv.slice(2));
showAs('keelutl');
process.exit(await runUtility(UTILITY, words, processIo()));
