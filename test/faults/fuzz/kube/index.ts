import type { FuzzTarget } from '../target.js';
import { bodyTargets } from './bodies.js';
import { cel } from './cel.js';
import { certificateTargets } from './certificates.js';
import { definitions } from './definitions.js';
import { patchTargets } from './patches.js';
import { server } from './server.js';
import { streamTargets } from './streams.js';
import { textTargets } from './texts.js';

export const KUBE_TARGETS: readonly FuzzTarget[] = [
  ...bodyTargets,
  ...patchTargets,
  ...textTargets,
  ...streamTargets,
  ...certificateTargets,
  cel,
  definitions,
  server,
];
