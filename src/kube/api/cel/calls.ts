/** Steps that call functions. */
import { acceptsArgs } from './functions/index.js';
import type { Overload } from './functions/overload.js';
import { failureCost } from './functions/overload.js';
import type { Step } from './run.js';
import { LONG_COST } from './run.js';
import type { Value } from './values.js';
import { ComputedMap, Failure, isKey, isList, NO_OVERLOAD, Optional } from './values.js';

interface Argument {
  readonly step: Step;
  readonly constant?: Value;
}

/** @param id of its result, if it is kept */
export function callStep(name: string, overloads: readonly Overload[], args: readonly Argument[], id: number): Step {
  const steps = args.map(({ step }) => step);
  const list = args[1]?.constant;
  if (name === '@in' && list !== undefined && isList(list) && list.every(isKey)) return inConstants(steps[0]!, list);
  if (name === 'or' || name === 'orValue') return otherwise(steps[0]!, steps[1]!, name === 'orValue');
  const isIndex = name.startsWith('_[');
  return (run) => {
    const { meter, kept } = run;
    const known = kept[id];
    if (known !== undefined) {
      meter.cost = known.cost;
      return known.result!;
    }
    const values: Value[] = [];
    for (const step of steps) {
      const value = step(run);
      if (value instanceof Failure) return value;
      values.push(value);
    }
    const before = meter.cost;
    const overload = isIndex ? overloads[0] : overloads.find((one) => acceptsArgs(one, values));
    const result = overload === undefined ? NO_OVERLOAD : overload.call(...values, meter);
    meter.spend(
      overload === undefined || result instanceof Failure ? failureCost(values) : overload.cost(values, result),
    );
    if (meter.cost - before >= LONG_COST) {
      kept[id] = { result, cost: meter.cost };
      meter.breathe();
    }
    return result;
  };
}

/** Looks a value up among constants, which costs nothing. */
function inConstants(step: Step, list: readonly Value[]): Step {
  const known = new ComputedMap();
  for (const item of list) known.add(item, true);
  return (run) => {
    const value = step(run);
    return value instanceof Failure ? value : known.get(value) !== undefined;
  };
}

/** Evaluates the alternative only if the optional has no value. */
function otherwise(first: Step, other: Step, unwraps: boolean): Step {
  return (run) => {
    const optional = first(run);
    if (!(optional instanceof Optional)) return optional;
    return optional.value === undefined ? other(run) : unwraps ? optional.value : optional;
  };
}
