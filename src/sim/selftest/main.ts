/** `npm run sim`: the simulator as a command. */
import { existsSync } from 'node:fs';
import { ignoreUserSignals } from '../../base/util/runtime/user-signals.js';
import { FlagError, wantsHelp } from '../../cli/common/flags.js';
import { usageErrorText } from '../../cli/common/keel-flags.js';
import { importMutated } from './mutants/build-copy.js';
import { CHECKOUT_COMMAND, parseArguments, USAGE } from './runner/arguments.js';
import { printHashes } from './runner/hashes.js';
import { measureSpeed } from './runner/speed.js';

ignoreUserSignals();
// Exit if the reader of stdout has closed it, as `| head` does.
process.stdout.on('error', () => process.exit(1));

// An installation has no npm scripts.
const command = existsSync(new URL('../../../scripts/sim.mjs', import.meta.url)) ? CHECKOUT_COMMAND : 'keel sim';
const argv = process.argv.slice(2);
if (wantsHelp(argv)) {
  process.stdout.write(USAGE);
} else {
  try {
    const args = parseArguments(argv);
    const print = (line: string): void => void process.stdout.write(`${line}\n`);
    const from = args.from ?? 1;
    const failures = args.speed
      ? measureSpeed(args.seeds, from, print)
      : args.hashes
        ? printHashes(args.seeds, from, print)
        : new (await sessionOf(args.mutants))(args, print, command).run();
    process.exitCode = failures === 0 ? 0 : 1;
  } catch (err) {
    process.stderr.write(err instanceof FlagError ? usageErrorText('sim', err) : `${(err as Error).message}\n`);
    process.exitCode = 2;
  }
}

/** Returns the class from this build, or from a copy with known bugs. */
async function sessionOf(mutants: readonly string[]): Promise<typeof import('./runner/session.js').Session> {
  const loaded =
    mutants.length === 0 ? import('./runner/session.js') : importMutated(mutants, 'sim/selftest/runner/session.js');
  return ((await loaded) as typeof import('./runner/session.js')).Session;
}
