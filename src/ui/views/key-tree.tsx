import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { fromText, shown, toText } from '../api/bytes.js';
import type { Shown } from '../state/key-model.js';
import type { TreeRow } from '../state/key-prefixes.js';
import { model } from '../state/keys.js';
import { openKey, openPrefix, search, searchFor, selection } from '../state/place.js';
import { NewKey } from './new-key.js';
import { grouped } from './number-formats.js';
import { ReadableKeys } from './readable-keys.js';
import { Window } from './window.js';

const ROW_HEIGHT = 26;
/** Pause in typing after which the keys are searched, ms. */
const TYPING_MS = 150;

export function KeyTree(): JSX.Element {
  const { kind, bytes } = selection.value;
  const keys = model.value.shown.value;
  const { rows } = keys;
  const at = rows.findIndex((row) => row.place === bytes && row.kind === (kind === 'key' ? 'key' : 'prefix'));
  return (
    <section class="tree" aria-label="Keys">
      <Search />
      {rows.length === 0 ? (
        <Empty {...keys} />
      ) : (
        <Window
          id="tree"
          role="tree"
          aria-label="Keys by their separators"
          tabIndex={0}
          items={rows}
          rowHeight={ROW_HEIGHT}
          at={at}
          aria-activedescendant={at < 0 ? undefined : `row-${at}`}
          onKeyDown={(event) => walk(event, rows, at)}
          row={(row, index) => <Row key={index} row={row} index={index} isSelected={index === at} />}
        />
      )}
      {keys.state === 'waiting' && keys.revision > 0 && (
        <p class="note">These keys may be out of date. They are those of revision {grouped(keys.revision)}.</p>
      )}
    </section>
  );
}

function Search(): JSX.Element {
  const [text, setText] = useState('');
  const timer = useRef(0);
  useLayoutEffect(() => {
    setText(toText(search.value) ?? shown(search.value));
    return () => clearTimeout(timer.current);
  }, [search.value]);
  const type = (typed: string, delayMs: number): void => {
    setText(typed);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => searchFor(fromText(typed)), delayMs);
  };
  return (
    <div class="bar">
      <input
        id="search"
        type="search"
        placeholder="Keys that begin with"
        aria-label="Keys that begin with"
        aria-keyshortcuts="/"
        spellcheck={false}
        autocomplete="off"
        value={text}
        onInput={({ currentTarget: { value } }) => type(value, TYPING_MS)}
        onKeyDown={(event) => {
          if (event.key === 'Escape') {
            type('', 0);
            event.currentTarget.blur();
          }
          if (event.key === 'ArrowDown' || event.key === 'Enter') {
            event.preventDefault();
            document.getElementById('tree')?.focus();
            const [first] = model.value.shown.value.rows;
            if (first !== undefined) select(first);
          }
        }}
      />
      <NewKey />
    </div>
  );
}

function Empty({ state, error, revision }: Shown): JSX.Element {
  const prefix = search.value;
  if (state === 'denied') return <ReadableKeys />;
  if (revision > 0) {
    return <p class="empty">{prefix === '' ? 'The store has no keys yet.' : `No key begins with ${shown(prefix)}`}</p>;
  }
  return (
    <p class="empty" role={error === '' ? undefined : 'alert'}>
      {error || 'Loading'}
    </p>
  );
}

function Row({ row, index, isSelected }: { row: TreeRow; index: number; isSelected: boolean }): JSX.Element {
  const { kind, place, name, depth, isOpen, count } = row;
  if (kind === 'rest') return <Rest row={row} />;
  const isPrefix = kind === 'prefix';
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree has the focus, and handles all keys.
    // biome-ignore lint/a11y/useFocusableInteractive: likewise.
    <div
      id={`row-${index}`}
      class={isPrefix ? 'row prefix' : 'row'}
      role="treeitem"
      aria-level={depth + 1}
      aria-selected={isSelected}
      aria-expanded={isPrefix ? isOpen : undefined}
      style={{ paddingLeft: `${10 + depth * 16}px` }}
      onClick={() => {
        if (isPrefix && (isSelected || !isOpen)) toggle(row);
        select(row);
      }}
    >
      <span class="arrow" aria-hidden="true" />
      <span class="name" title={shown(place)}>
        {name === '' ? '(no further name)' : shown(name)}
      </span>
      {isPrefix && <Count prefix={place} count={count} />}
    </div>
  );
}

/** The keys of a prefix are counted only while its row is in sight. */
function Count({ prefix, count }: { prefix: Bytes; count: number | null }): JSX.Element {
  useEffect(() => model.value.count(prefix), [model.value, prefix]);
  return <span class="count">{count === null ? '' : grouped(count)}</span>;
}

/** Stands for children that are not loaded, and loads them when it comes into sight. */
function Rest({ row }: { row: TreeRow }): JSX.Element {
  useEffect(() => model.value.loadRest(row), [row]);
  return (
    <div class="row rest" role="none" style={{ paddingLeft: `${26 + row.depth * 16}px` }}>
      Loading
    </div>
  );
}

function toggle({ place, isOpen }: TreeRow): void {
  model.value.setOpen(place, !isOpen);
}

function select({ kind, place }: TreeRow, isStep = false): void {
  if (kind === 'prefix') openPrefix(place, isStep);
  if (kind === 'key') openKey(place, isStep);
}

/** Moves through the tree as file managers do. */
function walk(event: KeyboardEvent, all: readonly TreeRow[], at: number): void {
  const row = all[at];
  const go = (to: number): void => {
    const target = all[Math.max(0, Math.min(all.length - 1, to))];
    if (target !== undefined) select(target, true);
  };
  const branch = row?.kind === 'prefix' ? row : null;
  const moves: Record<string, () => void> = {
    ArrowDown: () => go(at + 1),
    ArrowUp: () => go(at - 1),
    PageDown: () => go(at + 20),
    PageUp: () => go(at - 20),
    Home: () => go(0),
    End: () => go(all.length - 1),
    ArrowRight: () => (branch !== null && !branch.isOpen ? toggle(branch) : go(at + 1)),
    ArrowLeft: () =>
      branch?.isOpen ? toggle(branch) : go(all.findLastIndex(({ depth }, i) => i < at && depth < (row?.depth ?? 0))),
    Enter: () => branch !== null && toggle(branch),
  };
  const move = moves[event.key];
  if (move === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  move();
}
