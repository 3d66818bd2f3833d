/**
 * Keeps each volume that Keel has provisioned on the machine that has its directory: any other machine would give the
 * pod a new, empty one. The provisioner ties a volume to a machine if it knows one. The nodes tie the other volumes.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../../../../base/util/files/durable-file.js';
import type { PersistentVolume, Pod } from '../../../api/api-types.js';
import { isUntied, MACHINE_LABEL, onMachine, RUNTIME_LABEL } from '../../../api/own-nodes.js';
import type { Controller, ControllerContext } from '../../../kit/index.js';
import { isConflict, keyOf, NODES, on, orNull, PERSISTENT_VOLUMES, runController } from '../../../kit/index.js';
import { hasItsVolumes, isOwnVolume } from '../../../kit/own-volumes.js';
import { isReachable } from '../../../kit/volume-match.js';
import { directoryOf, hasFiles } from './claimed-folders.js';

/** Returns the id that is kept in the data directory, and makes one at the first start. */
export function machineId(dataDir: string): string {
  const file = join(dataDir, 'machine-id');
  const kept = existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
  if (kept !== '') return kept;
  const id = randomUUID();
  mkdirSync(dataDir, { recursive: true });
  writeDurably(file, `${id}\n`, { mode: 0o644 });
  return id;
}

const needsTie = (volume: PersistentVolume): boolean => isOwnVolume(volume) && isUntied(volume.spec.nodeAffinity);

/** Ties volumes to this machine before a second one joins, so that the scheduler knows where their pods belong. */
export function tieVolumes(context: ControllerContext, machine: string, folder: string): Controller {
  const volumes = context.informers.of(PERSISTENT_VOLUMES);
  return runController(context, {
    name: 'machine-volumes',
    sources: [
      on(volumes, (volume) => (needsTie(volume) ? [keyOf(volume)] : [])),
      on(context.informers.of(NODES), (node, { old, isDeleted }) => {
        const hasMoved = isDeleted || old?.metadata.labels?.[MACHINE_LABEL] !== node.metadata.labels?.[MACHINE_LABEL];
        return hasMoved ? volumes.list().filter(needsTie).map(keyOf) : [];
      }),
    ],
    async sync(name) {
      const volume = volumes.get('', name);
      if (volume === undefined || !needsTie(volume)) return;
      await orNull(tie(context, volume, machine, await directoryOf(volume, folder)));
    },
  });
}

/** Ties the volume to this machine if its files are here, or if there is no other machine. @returns it as it is then */
async function tie({ client }: ControllerContext, volume: PersistentVolume, machine: string, path: string) {
  // An empty directory proves nothing, since a pod on the wrong machine may have left it.
  if (!(await hasFiles(path))) {
    const labelSelector = `${RUNTIME_LABEL}=process,${MACHINE_LABEL}!=${machine}`;
    if ((await client.resource(NODES).list('', { labelSelector })).items.length > 0) return volume;
  }
  const spec = { ...volume.spec, nodeAffinity: { required: { nodeSelectorTerms: onMachine(machine) } } };
  return client.resource(PERSISTENT_VOLUMES).update('', { ...volume, spec });
}

/** Checks a volume before it is opened, since pods can bypass the scheduler. @throws Error if it may be elsewhere */
export async function checkMachine(
  context: ControllerContext,
  seen: PersistentVolume,
  pod: Pod,
  path: string,
): Promise<void> {
  const { client } = context;
  const { nodeName } = pod.spec;
  if (!nodeName || !isOwnVolume(seen)) return;
  const node = await client.resource(NODES).get('', nodeName);
  const machine = node.metadata.labels?.[MACHINE_LABEL];
  let volume = seen;
  if (needsTie(seen) && machine !== undefined) {
    volume = await tie(context, seen, machine, path).catch((err) => {
      if (!isConflict(err)) throw err;
      return client.resource(PERSISTENT_VOLUMES).get('', keyOf(seen));
    });
  }
  if (!isReachable(volume, node)) {
    throw new Error(
      `volume ${keyOf(volume)} is tied to another machine: its node affinity must match the file machine-id in the ` +
        `data directory of node ${nodeName}`,
    );
  }
  // A pod that an earlier release has started here goes on with the directory that it has.
  if (!needsTie(volume) || hasItsVolumes(pod)) return;
  throw new Error(
    `volume ${keyOf(volume)} has no files here, and another machine may have them: start that machine, ` +
      `or put a file into ${path} on the machine that is to keep the volume`,
  );
}
