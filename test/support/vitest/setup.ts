/** Runs before each test file. */
import fc from 'fast-check';
import './equal-buffers.js';
import { defaultSeed } from './slow.js';

fc.configureGlobal({ seed: defaultSeed() });
