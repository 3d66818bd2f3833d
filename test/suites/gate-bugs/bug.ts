/** A small bug in code that no simulator runs, and the test of the gate that must fail for it. */
export interface GateBug {
  readonly name: string;
  /** What a user would suffer. */
  readonly effect: string;
  /** The edited file, from the root of the repository. */
  readonly file: string;
  /** This text occurs exactly once in the file. The source must still compile after it has been replaced by `to`. */
  readonly from: string;
  readonly to: string;
  /** The test's file, from the root of the repository. */
  readonly test: string;
  /** A part of the test's title. It may match several tests of the file, of which one must fail. */
  readonly title: string;
}
