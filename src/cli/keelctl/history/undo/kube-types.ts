import { builtinKindList } from '../../../../kube/apiserver/kinds/index.js';
import { fromProtobuf } from '../../../../kube/apiserver/registry/codec.js';
import type { KubeTypes } from '../../../../tools/undo/objects/stored-object.js';

const PLACES = new Map(
  builtinKindList().map(({ group, kind, storageDir, namespaced }) => [
    `${group}/${kind}`,
    { dir: storageDir, namespaced },
  ]),
);

export const KUBE_TYPES: KubeTypes = { fromProtobuf, builtIn: (group, kind) => PLACES.get(`${group}/${kind}`) };
