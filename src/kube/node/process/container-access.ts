export interface CommandOutcome {
  readonly status: number;
  /** Both streams, as they came. */
  readonly output: string;
}

export interface ContainerAccess {
  readonly host: string;
  /** Port numbers by their names in the container's spec. */
  readonly ports: ReadonlyMap<string, number>;
  /**
   * Runs a command inside the container, and kills it after the timeout.
   * @param timeoutMs 0 for no limit
   * @throws Error if it cannot be started
   */
  readonly run: (command: readonly string[], timeoutMs: number) => Promise<CommandOutcome>;
}
