/** /version. The minor version is that of the served API; kubectl warns if its own differs by more than one. */
import { KUBERNETES_VERSION } from '../../../api/types/version.js';
import type { Exchange } from '../exchange.js';
import { respond } from '../respond.js';

export { KUBERNETES_VERSION };

const { major, minor } = KUBERNETES_VERSION;
const PLATFORM = `${process.platform}/${process.arch === 'x64' ? 'amd64' : process.arch}`;

export function versionPage(exchange: Exchange): void {
  respond(exchange, 200, {
    ...KUBERNETES_VERSION,
    emulationMajor: major,
    emulationMinor: minor,
    minCompatibilityMajor: major,
    minCompatibilityMinor: String(Number(minor) - 1),
    gitCommit: '',
    gitTreeState: 'clean',
    buildDate: '2026-01-01T00:00:00Z',
    goVersion: `node ${process.version}`,
    compiler: 'v8',
    platform: PLATFORM,
  });
}
