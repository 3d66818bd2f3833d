/** Reads from the members' folders what a lost operator's folder knew, except its secrets. */
import type { Cluster } from './cluster.js';
import { parseCluster } from './cluster.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR } from './folder.js';
import { InitError } from './init-error.js';
import { listIn, textIn } from './member-config.js';
import { issuerOf } from './pem.js';

/** Also puts the certificates of the old CAs into the new operator's folder. */
export function recoverCluster(folder: Folder): Cluster {
  try {
    const cluster = clusterOfMembers(folder);
    for (const [ca, leaf] of [
      ['ca', 'server'],
      ['peer-ca', 'peer'],
    ]) {
      const issuers = cluster.members.map(({ name }) => {
        const dir = memberFolder(name);
        const issuer = issuerOf(folder.read(`${dir}/${leaf}.crt`), folder.read(`${dir}/${ca}.crt`));
        if (issuer === undefined) throw new Error(`${dir} lacks ${leaf}.crt, or its CA in ${ca}.crt`);
        return String(issuer);
      });
      folder.put(`${OPERATOR}/${ca}.crt`, [...new Set(issuers)].join(''));
    }
    return cluster;
  } catch (err) {
    throw new InitError(
      `the cluster cannot be read from ${folder.dir}: ${(err as Error).message}. Copy /etc/keel of each member's machine there, as member-NAME`,
    );
  }
}

function clusterOfMembers(folder: Folder): Cluster {
  const all = folder.members();
  const list = agreed(
    'the list of members',
    all.map((name) => folder.read(`${memberFolder(name)}/members`) ?? undefined),
  );
  // A folder of Keel 0.5.0 has no list.
  const listed = [...new Set(list?.match(/^[^#=\s]+(?==)/gm) ?? all)];
  const setting = (key: string) =>
    agreed(
      key,
      listed.map((name) => textIn(folder.configOf(name), key)),
    );
  const machineOf = (name: string) => {
    const [url] = listIn(folder.configOf(name), 'advertise-client-urls');
    if (url === undefined) throw new Error(`${memberFolder(name)} has no keel.yaml with advertise-client-urls`);
    return { name, host: new URL(url).hostname };
  };
  const url = setting('backup-url');
  const [encryptTo, ...formerKeys] = new Set(
    listed.flatMap((name) => listIn(folder.configOf(name), 'backup-encrypt-to').slice(0, 1)),
  );
  return parseCluster(
    JSON.stringify({
      token: setting('initial-cluster-token'),
      members: listed.map(machineOf),
      removed: all.filter((name) => !listed.includes(name)).map(machineOf),
      backup: url && encryptTo && { url, encryptTo, formerKeys },
    }),
  );
}

function agreed(subject: string, values: readonly (string | undefined)[]): string | undefined {
  const [value, other] = new Set(values.filter((one) => one !== undefined));
  if (other !== undefined) throw new Error(`the members' directories disagree on ${subject}`);
  return value;
}
