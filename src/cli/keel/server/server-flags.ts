import { CLUSTERING, PROXY } from '../flags/clustering.js';
import { olderFlags } from '../flags/feature-gates.js';
import { FEATURES, GENERAL, OWN, PAST_FLAGS, UNSAFE } from '../flags/features.js';
import type { Flag } from '../flags/flag-set.js';
import { LOGGING, MONITORING, TRACING_FLAGS } from '../flags/logging.js';
import { MEMBER } from '../flags/member.js';
import { AUTH, SECURITY } from '../flags/security.js';

/** The flags by their current names. */
export const currentFlags: readonly Flag[] = [
  ...GENERAL,
  ...MEMBER,
  ...CLUSTERING,
  ...SECURITY,
  ...AUTH,
  ...MONITORING,
  ...LOGGING,
  ...TRACING_FLAGS,
  ...FEATURES,
  ...OWN,
  ...UNSAFE,
];

/** Flags of `keel server`: all of etcd 3.5 to 3.7, with their defaults, and Keel's own. */
export const serverFlags: readonly Flag[] = [
  ...currentFlags,
  ...olderFlags(currentFlags, 'Older names'),
  ...PROXY,
  ...PAST_FLAGS,
];

/** Usage printed after a wrong flag. The list of all flags would push the error out of sight. */
export const SHORT_USAGE = `Usage:

  keel server [flags]
    Start a member of a cluster. Also plain "keel [flags]".

  keel server --version
    Show the version.

  keel server -h | --help
    Show this help.

  keel server --config-file
    Path to the server configuration file. Note that if a configuration file is provided, other command line flags and environment variables will be ignored.
    If one of them asks for a protection that the file lacks, the member does not start.

  etcd gateway, etcd grpc-proxy
    These proxies of etcd work in front of Keel.
`;

/** Returns the text of --help, in etcd's groups and without the flags that etcd hides. */
export function serverUsage(): string {
  const shown = serverFlags.filter((flag) => flag.help !== '' && flag.group !== 'General');
  const lines = [SHORT_USAGE];
  for (const group of new Set(shown.map((flag) => flag.group))) {
    lines.push(`${group}:`);
    for (const flag of shown) {
      if (flag.group !== group) continue;
      lines.push(`  --${flag.name} '${flag.shown ?? flag.initial}'`, `    ${flag.help}${noteOn(flag)}`);
    }
    lines.push('');
  }
  lines.push('CAUTIOUS with unsafe flag! It may break the guarantees given by the consensus protocol!');
  return `${lines.join('\n')}\n`;
}

/** Returns a note on a flag that works differently in etcd. */
function noteOn(flag: Flag): string {
  if (flag.inert !== undefined) return ` (Without effect here: ${flag.inert}.)`;
  return flag.unbuilt === undefined ? '' : ` (Rejected: ${flag.unbuilt}.)`;
}
