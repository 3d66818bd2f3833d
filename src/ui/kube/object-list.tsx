import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { getJson } from './call.js';
import type { LiveTable } from './live-table.js';
import { loginSignal } from './login.js';
import { ObjectTable } from './object-table.js';
import { kind, NAMESPACE, namespace, openNamespace, table } from './place.js';
import { StaleNote } from './stale-note.js';

const search = loginSignal('');

/** How far each list was scrolled, in px. An open object takes the list out of the document. */
const scrolled = new WeakMap<LiveTable, number>();

/** Objects of the chosen kind, as `kubectl get` prints them. */
export function ObjectList(): JSX.Element {
  const words = search.value.toLowerCase();
  const shown = table.value;
  const box = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    box.current?.querySelector('.window')?.scrollTo(0, scrolled.get(shown) ?? 0);
  }, [shown]);
  const onScroll = ({ target }: Event): void => {
    if (target instanceof Element && target.matches('.window')) scrolled.set(shown, target.scrollTop);
  };
  return (
    <section class="objects" aria-label={kind.value.name} ref={box} onScrollCapture={onScroll}>
      <div class="bar">
        <input
          id="search"
          type="search"
          placeholder="Names with"
          aria-label="Names with"
          aria-keyshortcuts="/"
          value={search}
          spellcheck={false}
          autocomplete="off"
          onInput={({ currentTarget }) => {
            search.value = currentTarget.value;
          }}
        />
        {kind.value.isNamespaced && <Namespaces />}
      </div>
      {shown.rows.value !== null && <StaleNote reason={shown.error.value} />}
      <ObjectTable kind={kind.value} table={shown} isWanted={(row) => row.name.includes(words)} />
    </section>
  );
}

function Namespaces(): JSX.Element {
  const [names, setNames] = useState<readonly string[]>([]);
  const load = (): void => {
    getJson<{ items: readonly { metadata: { name: string } }[] }>('/api/v1/namespaces')
      .then(({ items }) => setNames(items.map(({ metadata }) => metadata.name)))
      // Without the right to list namespaces, the user types one.
      .catch(() => setNames([]));
  };
  useEffect(load, []);
  const now = namespace.value;
  const input = useRef<HTMLInputElement>(null);
  // With a `value` property, every render would undo what is being typed.
  useLayoutEffect(() => {
    if (input.current !== null) input.current.value = now;
  }, [now]);
  return (
    <>
      <input
        ref={input}
        class="namespace"
        aria-label="Namespace"
        placeholder="All namespaces"
        list="namespaces"
        pattern={NAMESPACE}
        title="The name of a namespace has lower-case letters, digits and hyphens."
        spellcheck={false}
        autocapitalize="off"
        autocomplete="off"
        onFocus={load}
        onChange={({ currentTarget }) => {
          currentTarget.value = currentTarget.value.trim();
          if (currentTarget.reportValidity()) openNamespace(currentTarget.value);
        }}
      />
      <datalist id="namespaces">
        {names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  );
}
