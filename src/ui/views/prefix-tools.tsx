import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { NameSearchDialog } from './name-search.js';
import { PrefixDeleteQuestion } from './prefix-delete-question.js';
import { PrefixSizes } from './prefix-sizes.js';

const TOOLS = { 'Find in names': NameSearchDialog, Sizes: PrefixSizes, 'Delete prefix': PrefixDeleteQuestion };

/** Buttons for the selected prefix, which is empty for the whole store. */
export function PrefixTools({ prefix }: { readonly prefix: Bytes }): JSX.Element {
  // An open tool keeps its prefix, so that Back cannot turn a question into one about other keys.
  const [open, setOpen] = useState<{ Tool: typeof PrefixSizes; prefix: Bytes } | null>(null);
  return (
    <div class="prefix-tools">
      <div class="bar">
        <span class="faint">{prefix === '' ? 'Whole store' : 'Selected prefix'}</span>
        {Object.entries(TOOLS).map(([name, Tool]) => (
          <button
            key={name}
            type="button"
            disabled={prefix === '' && Tool === PrefixDeleteQuestion}
            onClick={() => setOpen({ Tool, prefix })}
          >
            {name}
          </button>
        ))}
      </div>
      {open && <open.Tool prefix={open.prefix} onEnd={() => setOpen(null)} />}
    </div>
  );
}
