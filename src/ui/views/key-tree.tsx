import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { fromText, shown } from '../api/bytes.js';
import type { PrefixNode } from '../state/key-prefixes.js';
import { placeOf } from '../state/key-prefixes.js';
import { openKey, openPrefix, search, selection } from '../state/place.js';
import type { TreeRow } from '../state/tree.js';
import { collapse, count, load, open, root, rows } from '../state/tree.js';
import { unsaved } from '../state/unsaved.js';
import { NewKey } from './new-key.js';
import { grouped } from './number-formats.js';
import { Window } from './window.js';

const ROW_HEIGHT = 26;
/** Pause in typing after which the keys are searched, ms. */
const TYPING_MS = 150;

export function KeyTree(): JSX.Element {
  const { kind, bytes } = selection.value;
  const isSelected = (row: TreeRow): boolean =>
    !row.isRest && placeOf(row.node) === bytes && (row.node.kind === 'key') === (kind === 'key');
  const at = rows.value.findIndex(isSelected);
  return (
    <section class="tree" aria-label="Keys">
      <Search />
      {rows.value.length === 0 ? (
        <Empty {...root.value} />
      ) : (
        <Window
          id="tree"
          role="tree"
          aria-label="Keys by their separators"
          tabIndex={0}
          items={rows.value}
          rowHeight={ROW_HEIGHT}
          at={at}
          aria-activedescendant={at < 0 ? undefined : `row-${at}`}
          onKeyDown={(event) => walk(event, at)}
          row={(row, index) => <Row key={index} row={row} index={index} isSelected={index === at} />}
        />
      )}
    </section>
  );
}

function Search(): JSX.Element {
  const [timer, setTimer] = useState(0);
  const apply = (text: string): void => {
    const prefix = fromText(text);
    if (prefix === search.value) return;
    search.value = prefix;
    if (unsaved.value === 0) openPrefix(prefix, true);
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
        onInput={({ currentTarget: { value } }) => {
          clearTimeout(timer);
          setTimer(setTimeout(() => apply(value), TYPING_MS));
        }}
        onKeyDown={(event) => {
          if (event.key === 'Escape') {
            event.currentTarget.value = '';
            apply('');
            event.currentTarget.blur();
          }
          if (event.key === 'ArrowDown' || event.key === 'Enter') {
            event.preventDefault();
            document.getElementById('tree')?.focus();
            if (rows.value.length > 0) select(rows.value[0] as TreeRow);
          }
        }}
      />
      <NewKey />
    </div>
  );
}

function Empty({ loading, error, prefix }: PrefixNode): JSX.Element {
  if (loading !== null) return <p class="empty">Loading</p>;
  if (error !== '') {
    return (
      <p class="empty" role="alert">
        {/denied/.test(error) ? 'You may not read these keys. Search for a prefix that you may read.' : error}{' '}
        <button type="button" onClick={() => void load(root.value)}>
          Try again
        </button>
      </p>
    );
  }
  return <p class="empty">{prefix === '' ? 'The store has no keys yet.' : `No key begins with ${shown(prefix)}`}</p>;
}

function Row({ row, index, isSelected }: { row: TreeRow; index: number; isSelected: boolean }): JSX.Element {
  const { node, name, depth, isRest } = row;
  if (isRest && node.kind === 'prefix') return <Rest branch={node} depth={depth} />;
  const isPrefix = node.kind === 'prefix';
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree has the focus, and handles all keys.
    // biome-ignore lint/a11y/useFocusableInteractive: likewise.
    <div
      id={`row-${index}`}
      class={isPrefix ? 'row prefix' : 'row'}
      role="treeitem"
      aria-level={depth + 1}
      aria-selected={isSelected}
      aria-expanded={isPrefix ? node.isOpen : undefined}
      style={{ paddingLeft: `${10 + depth * 16}px` }}
      onClick={() => {
        if (isPrefix && (isSelected || !node.isOpen)) (node.isOpen ? collapse : open)(node);
        select(row);
      }}
    >
      <span class="arrow" aria-hidden="true" />
      <span class="name" title={shown(placeOf(node))}>
        {name === '' ? '(no further name)' : shown(name)}
      </span>
      {isPrefix && <Count branch={node} />}
    </div>
  );
}

function Count({ branch }: { branch: PrefixNode }): JSX.Element {
  useEffect(() => count(branch));
  return <span class="count">{branch.count === null ? '' : grouped(branch.count)}</span>;
}

/** Stands for children that are not loaded, and loads them when it comes into sight. */
function Rest({ branch, depth }: { branch: PrefixNode; depth: number }): JSX.Element {
  const { error } = branch;
  useEffect(() => {
    if (error === '') void load(branch);
  });
  return (
    <div class="row rest" role="none" style={{ paddingLeft: `${26 + depth * 16}px` }}>
      {error === '' ? 'Loading' : error}
      {error !== '' && (
        <button type="button" onClick={() => void load(branch)}>
          Try again
        </button>
      )}
    </div>
  );
}

function select({ node }: TreeRow, isStep = false): void {
  if (node.kind === 'prefix') openPrefix(node.prefix, isStep);
  else openKey(node.key, isStep);
}

/** Moves through the tree as file managers do. */
function walk(event: KeyboardEvent, at: number): void {
  const all = rows.value;
  const row = all[at];
  const go = (to: number): void => {
    const target = all[Math.max(0, Math.min(all.length - 1, to))];
    if (target !== undefined && !target.isRest) select(target, true);
  };
  const branch = row?.node.kind === 'prefix' ? row.node : null;
  const moves: Record<string, () => void> = {
    ArrowDown: () => go(at + 1),
    ArrowUp: () => go(at - 1),
    PageDown: () => go(at + 20),
    PageUp: () => go(at - 20),
    Home: () => go(0),
    End: () => go(all.length - 1),
    ArrowRight: () => (branch !== null && !branch.isOpen ? open(branch) : go(at + 1)),
    ArrowLeft: () =>
      branch?.isOpen ? collapse(branch) : go(all.findLastIndex(({ depth }, i) => i < at && depth < (row?.depth ?? 0))),
    Enter: () => branch !== null && (branch.isOpen ? collapse : open)(branch),
  };
  const move = moves[event.key];
  if (move === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  move();
}
