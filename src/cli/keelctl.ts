#!/usr/bin/env node
import { ignoreUserSignals } from '../base/util/user-signals.js';
import { processIo } from './ctl/io.js';
import { runCommandLine } from './ctl/main.js';
import { rawArguments } from './ctl/raw-text.js';
import { ROOT } from './ctl/tree.js';

ignoreUserSignals();
// grpc-js names servers by their addresses, which Node notes on stderr: scripts read that.
process.noDeprecation = true;

process.exit(await runCommandLine(ROOT, rawArguments(process.argv.slice(2)), processIo()));
