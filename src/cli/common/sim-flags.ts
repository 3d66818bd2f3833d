/** The flags of `keel sim`. They are here because completion needs them, and nothing may import the simulator. */
import { boolFlag, textFlag } from './keel-flags.js';

export const SIM_FLAGS = [
  textFlag('seeds', 'N', 'run N new seeds (default 20)'),
  textFlag('from', 'S', 'start at this seed, instead of a new one'),
  textFlag('seed', 'S', 'run one seed'),
  boolFlag('trace', "print the members' logs, the faults and the clients' requests"),
  boolFlag('debug', "as --trace, and add raft's decisions"),
  textFlag(
    'report',
    'FILE',
    'with --seed: draw the run as an HTML page. By default, a failure goes to a temporary file',
  ),
  textFlag('set', 'K=V[,K=V]', 'change drawn options: clients=1,watchers=0,faultKinds=crash+rot,others=none'),
  textFlag('faults', '1,4,7', 'apply only these of the drawn faults; --faults none'),
  textFlag('steps', 'A,B', 'apply these faults, each AT_MS:KIND:WHO:FOR_MS:VARIANT, as 1200:pause:leader+m2:3000:0'),
  textFlag('mutant', 'NAME', 'plant a known bug; A,B plants two'),
  boolFlag('keep-going', 'do not stop at the first failing seed'),
  boolFlag('no-shrink', 'report a failing seed without shrinking it'),
  boolFlag('speed', 'print how much simulated time runs per second; --seeds N of each kind (default 20)'),
  boolFlag('hashes', 'print only the trace hash of each seed, for comparison with another machine or Node'),
  textFlag('ledger', 'FILE', 'append a line for each run to FILE (default sim-ledger.jsonl)'),
];
