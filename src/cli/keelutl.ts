#!/usr/bin/env node
import { ignoreUserSignals } from '../base/util/user-signals.js';
import { processIo } from './ctl/io.js';
import { runUtility } from './utl/main.js';
import { UTILITY } from './utl/tree.js';

ignoreUserSignals();
process.exit(await runUtility(UTILITY, process.argv.slice(2), processIo()));
