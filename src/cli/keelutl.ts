#!/usr/bin/env node
import { useOwnResolver } from '../base/dns/own-resolver.js';
import { ignoreUserSignals } from '../base/util/user-signals.js';
import { showAs } from './as-etcd.js';
import { processIo } from './ctl/io.js';
import { obeyNohup, obeyStopSignalsAsPid1 } from './stop-signals.js';
import { runUtility } from './utl/main.js';
import { UTILITY } from './utl/tree.js';

ignoreUserSignals();
obeyNohup();
useOwnResolver();
obeyStopSignalsAsPid1();
showAs('keelutl');
process.exit(await runUtility(UTILITY, process.argv.slice(2), processIo()));
