/** The Node that Keel needs. The launcher of the programs contains this file, so it may import nothing. */

/** The same as `engines` in package.json. */
const MAJOR_MIN = 20;

/** Whether this Node is older than the given release. */
function isNodeBefore(major: number, minor = 0): boolean {
  const [ownMajor = 0, ownMinor = 0] = process.versions.node.split('.').map(Number);
  return ownMajor < major || (ownMajor === major && ownMinor < minor);
}

/** @returns a text that says which Node is needed and how to get it, or null if this Node is new enough */
export function nodeProblem(): string | null {
  if (!isNodeBefore(MAJOR_MIN)) return null;
  return (
    `Keel needs Node ${MAJOR_MIN} or newer, but ${process.execPath} is version ${process.versions.node}. ` +
    'Install a current release from https://nodejs.org/en/download'
  );
}

/** Call this before work that an older Node would leave half done. @throws Error if this Node is too old */
export function requireNode(): void {
  const problem = nodeProblem();
  if (problem !== null) throw new Error(problem);
}

/**
 * Before 20.10, Node keeps one connection's ALPN state in the TLS context that a server's connections share. Handshakes that overlap
 * then fail, or crash the process, unless each connection has a context of its own.
 */
export function needsContextPerConnection(): boolean {
  return isNodeBefore(20, 10);
}
