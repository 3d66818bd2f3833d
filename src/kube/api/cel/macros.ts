/** Macros that go through a list or map. Costs of a round are those of the steps by which cel-go builds the result. */
import { sortedBy } from './functions/new-lists.js';
import type { Kept, Run, Step } from './run.js';
import type { CelMap, Value } from './values.js';
import { ComputedMap, Failure, isList, isMap, NO_OVERLOAD } from './values.js';

interface Rounds {
  /** Takes the next item, whose variables are set. Returns the result if it is known now. */
  readonly round: (run: Run) => Value | undefined;
  readonly end: (run: Run) => Value;
}
type Macro = () => Rounds;

const LIST_COST = 12;
const MAP_COST = 3;
/** Least cost of a round for each part of its expressions. Constants and `&&` are free, and may be thousands. */
const PART_COST = 0.05;

/** @param slot of the first variable */
export function macroOf(name: string, test: Step | undefined, made: Step | undefined, slot: number): Macro {
  switch (name) {
    case 'all':
    case 'exists':
      return quantifier(name === 'exists', test!);
    case 'exists_one':
    case 'existsOne':
      return () => {
        let count = 0;
        return { round: taking(2, test, made, slot, () => void count++), end: () => count === 1 };
      };
    case 'transformMap':
    case 'transformMapEntry':
      return () => {
        const map = new ComputedMap();
        const add = (first: Value, value: Value, run: Run) =>
          name === 'transformMap' ? map.add(first, value) : addEntries(map, value, run);
        return { round: taking(MAP_COST, test, made, slot, add), end: () => map };
      };
    case 'sortBy':
      return () => {
        const [items, keys]: [Value[], Value[]] = [[], []];
        const add = (item: Value, key: Value) => {
          items.push(item);
          keys.push(key);
          return undefined;
        };
        return { round: taking(LIST_COST, test, made, slot, add), end: ({ meter }) => sortedBy(items, keys, meter) };
      };
    default:
      return () => {
        const list: Value[] = [];
        return { round: taking(LIST_COST, test, made, slot, (_, value) => void list.push(value)), end: () => list };
      };
  }
}

function addEntries(map: ComputedMap, entry: Value, { meter }: Run): Failure | undefined {
  if (!isMap(entry)) return NO_OVERLOAD;
  // The round has paid for one entry.
  meter.spend(Math.max(0, entry.size - 1));
  for (const key of entry.keys()) {
    const failure = map.add(key, entry.get(key)!);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** Lets one item decide, even if others fail. */
function quantifier(deciding: boolean, test: Step): Macro {
  return () => {
    let failure: Failure | undefined;
    return {
      round(run) {
        run.meter.spend(deciding ? 4 : 3);
        const value = test(run);
        if (value === deciding) return value;
        if (typeof value !== 'boolean') failure ??= value instanceof Failure ? value : NO_OVERLOAD;
        return undefined;
      },
      end: () => failure ?? !deciding,
    };
  };
}

/** @param add takes the first variable and what the macro made of it; returns what is wrong */
function taking(
  cost: number,
  test: Step | undefined,
  made: Step | undefined,
  slot: number,
  add: (first: Value, value: Value, run: Run) => Failure | undefined,
): Rounds['round'] {
  return (run) => {
    const chosen = test === undefined || test(run);
    if (chosen === false) return undefined;
    if (chosen !== true) return chosen instanceof Failure ? chosen : NO_OVERLOAD;
    run.meter.spend(cost);
    const first = run.locals[slot]!;
    const value = made === undefined ? first : made(run);
    return value instanceof Failure ? value : add(first, value, run);
  };
}

/** Progress of a macro. */
class Loop implements Kept {
  readonly rounds: Rounds;
  readonly over: readonly Value[] | CelMap;
  readonly firsts: readonly Value[];
  next = 0;
  result: Value | undefined;
  cost: number;

  constructor(rounds: Rounds, over: readonly Value[] | CelMap, cost: number) {
    this.rounds = rounds;
    this.over = over;
    this.firsts = isList(over) ? over : over.keys();
    this.cost = cost;
  }
}

/**
 * Goes through what `range` gives.
 * @param two whether there is a second variable
 * @param id of what the macro keeps; ids of what is within its rounds follow, up to `end`
 * @param parts of the expressions in a round
 */
export function looping(
  range: Step,
  macro: Macro,
  two: boolean,
  slot: number,
  id: number,
  end: number,
  parts: number,
): Step {
  const begin = (run: Run): Loop | Failure => {
    const over = range(run);
    run.meter.spend(1);
    if (isList(over) || isMap(over)) return new Loop(macro(), over, run.meter.cost);
    return over instanceof Failure ? over : NO_OVERLOAD;
  };
  return (run) => {
    const { meter, locals, kept } = run;
    const loop = (kept[id] as Loop | undefined) ?? begin(run);
    if (loop instanceof Failure) return loop;
    const { rounds, over, firsts } = loop;
    kept[id] = loop;
    meter.cost = loop.cost;
    while (loop.result === undefined && loop.next < firsts.length) {
      const first = firsts[loop.next]!;
      locals[slot] = two && isList(over) ? BigInt(loop.next) : first;
      if (two) locals[slot + 1] = isList(over) ? first : over.get(first)!;
      loop.result = rounds.round(run);
      loop.next++;
      meter.spend(Math.max(0, loop.cost + parts * PART_COST - meter.cost));
      loop.cost = meter.cost;
      for (let inner = id + 1; inner < end; inner++) kept[inner] = undefined;
      meter.breathe();
    }
    return (loop.result ??= rounds.end(run));
  };
}
