import type fc from 'fast-check';

/**
 * A parser under fuzzing. Its input is bytes, so that the same target takes generated inputs, their mutations, and those of a
 * coverage-guided fuzzer, and a finding is one file.
 */
export interface FuzzTarget {
  /** The name on the command line: `npm run suite -- fuzz --only hpack`. */
  readonly name: string;
  /** Inputs from a generator that knows the structure: valid ones, ones at the limits, deep and long ones. */
  readonly inputs: fc.Arbitrary<Buffer>;
  /** Words of the format, which mutations insert. */
  readonly words?: readonly string[];
  /** Multiplies the allowed CPU time and memory, for a target whose `run` does much besides parsing. Default 1. */
  readonly costFactor?: number;
  /** Number of inputs in `npm test`. Default 200. */
  readonly quickInputs?: number;
  /** The inputs may hold addresses that get dialed: the target runs only in a network namespace with loopback alone. */
  readonly loopbackOnly?: boolean;
  /**
   * Parses the input and uses the result as the product would. Resolves to whether the parser gave a value; false is its
   * declared error. Anything thrown is a finding. The runner bounds time and memory.
   */
  run(input: Buffer): boolean | Promise<boolean>;
  /** Makes what `run` needs, such as a server or a folder. */
  open?(): void | Promise<void>;
  /** Checks what must hold after all inputs, and releases what `open` made. */
  close?(): void | Promise<void>;
}
