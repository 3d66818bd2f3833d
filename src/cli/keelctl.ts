#!/usr/bin/env node
import { fileURLToPath } from 'node:url';
import { requireCached } from '../tools/v8/cached-require.js';

/** keelctl/program.ts, as scripts/bundle.mjs packs it. */
const PROGRAM = fileURLToPath(new URL('packed/keelctl-start.cjs', import.meta.url));

const program = requireCached<typeof import('./keelctl/program.js')>(PROGRAM, '@grpc/grpc-js');
const status = await program.exports.runProgram();
// A command that has failed may not have reached the code that most commands need.
if (status === 0) program.saveCode();
process.exit(status);
