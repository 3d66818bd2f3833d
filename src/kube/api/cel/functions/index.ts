/** All functions of Kubernetes 1.37, by name. Sources: cel-spec, and pkg/cel/library of k8s.io/apiserver. */

import type { CelType } from '../types.js';
import type { Value } from '../values.js';
import { kindOf } from '../values.js';
import { authorizer } from './authorizer.js';
import { kubernetes } from './kubernetes.js';
import { lists, optionals } from './lists.js';
import { network } from './network.js';
import { newLists } from './new-lists.js';
import { conversions, operators } from './operators.js';
import type { Overload } from './overload.js';
import { quantities } from './quantities.js';
import { strings } from './strings.js';
import { times } from './times.js';

const libraries = [
  operators,
  conversions,
  strings,
  lists,
  newLists,
  optionals,
  times,
  network,
  quantities,
  kubernetes,
  authorizer,
];

const byName = new Map<string, Overload[]>();
for (const overload of libraries.flat(2)) byName.set(overload.name, [...(byName.get(overload.name) ?? []), overload]);
export const functions: ReadonlyMap<string, readonly Overload[]> = byName;
/** Types that have functions of their own. */
export const opaqueTypes: ReadonlySet<string> = new Set(
  [network, quantities, kubernetes, authorizer]
    .flat(2)
    .map(({ result }) => result.kind)
    .filter((kind) => kind.includes('.')),
);

/** Whether these values have the types of the parameters, which is not known before for what is dynamic. */
export function acceptsArgs({ params }: Overload, args: readonly Value[]): boolean {
  return params.every((param, i) => fits(param, args[i]!));
}

function fits({ kind, params: [item] }: CelType, value: Value): boolean {
  if (kind === 'dyn' || kind.length === 1) return true;
  if (kind !== kindOf(value)) return false;
  return kind !== 'list' || item!.kind.length === 1 || (value as readonly Value[]).every((one) => fits(item!, one));
}
