/** The rule for ending: after its signal or its `return()`, an iterator yields nothing more, and frees its resources at once. */
import { KeelError } from '../errors.js';
import { addAbortListener, removeAbortListener } from './abort-listeners.js';

/**
 * Calls `stop` as soon as the consumer calls `return()` or `throw()`. A generator's own `finally` cannot do that: it waits for
 * a pending `next()`, and never runs if the generator has not started.
 */
export function onReturn<G extends AsyncGenerator<unknown>>(generator: G, stop: () => void): G {
  for (const name of ['return', 'throw'] as const) {
    const end = generator[name].bind(generator);
    generator[name] = (value: unknown) => {
      stop();
      return end(value);
    };
  }
  return generator;
}

/**
 * Makes an iterator that follows the rule for ending.
 * @param kind a finite iterator that is cut short throws ERR_CANCELED, so that a part never passes for the whole
 * @param readOptions is called at the first `next()`, which rejects if the options are invalid
 * @param source must end its waits and free its resources when the signal that it is given fires
 */
export function abortable<O extends { readonly signal?: AbortSignal | undefined }, T>(
  kind: 'finite' | 'endless',
  readOptions: () => O,
  source: (signal: AbortSignal, options: O) => AsyncIterable<T>,
): AsyncGenerator<T> {
  const stop = new AbortController();
  const { signal } = stop;
  let isComplete = false;
  async function* run(): AsyncGenerator<T> {
    const options = readOptions();
    const given = options.signal;
    const follow = () => stop.abort(given?.reason);
    if (given?.aborted) follow();
    addAbortListener(given, follow);
    try {
      for await (const item of source(signal, options)) {
        if (signal.aborted) break;
        yield item;
      }
    } catch (err) {
      // An observer whose signal fires before its first read has ended reports that, as any call does.
      if (!signal.aborted || (kind === 'endless' && given?.aborted)) throw err;
    } finally {
      removeAbortListener(given, follow);
    }
    if (signal.aborted && kind === 'finite') throw KeelError.canceled(signal.reason, { sent: false });
    isComplete = true;
  }
  const generator = run();
  const next = generator.next.bind(generator);
  // After `return()`, a generator would report a normal end to a loop whose body was busy.
  let isCutShort = false;
  generator.next = () => (isCutShort ? Promise.reject(KeelError.canceled(signal.reason, { sent: false })) : next());
  return onReturn(generator, () => {
    isCutShort = kind === 'finite' && !isComplete;
    stop.abort();
  });
}
