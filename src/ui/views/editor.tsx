import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { editable, flawOfJson, formatsOf, parsed } from '../api/format.js';
import type { Entry } from '../api/kv.js';
import { writeKey } from '../api/kv.js';
import { edited, fromLines, toLines } from '../api/line-ends.js';
import { askToDrop, useUnsaved } from '../state/unsaved.js';
import { ignoreSecondClick } from './dialog.js';
import { MAY_NOT_WRITE, useJob } from './job.js';
import { grouped } from './number-formats.js';
import { Value } from './value.js';

interface Props {
  /** Revision whose value is edited. */
  readonly entry: Entry;
  readonly newest: Entry | null;
  readonly onEnd: () => void;
}

/** Why a save has not been made. Only the question's own button writes over `over`, which is null if the key is gone. */
interface Question {
  readonly over: Entry | null;
  /** Absent if somebody else has written the key. */
  readonly doubt?: string;
}

/** Edits a value. Save and Ctrl+Enter write only over the revision at which the edit began, however often they are pressed. */
export function Editor({ entry, newest, onEnd }: Props): JSX.Element {
  const format = formatsOf(entry.value).includes('text') ? 'text' : 'hex';
  const [first] = useState(() => toLines(editable(entry.value, format)));
  const [lines, setLines] = useState(first);
  const isChanged = lines.text !== first.text;
  useUnsaved(isChanged);
  const [seen] = useState(newest);
  const [question, ask] = useState<Question | null>(null);
  const job = useJob('write', MAY_NOT_WRITE);
  const save = (over: Entry | null, isSure = false): void =>
    job.run(async () => {
      ask(null);
      const text = fromLines(isChanged ? lines : first);
      const value = parsed(text, format);
      if (value === null) throw new Error('These are not pairs of hexadecimal digits.');
      const isJson = format === 'text' && over !== null && formatsOf(over.value).includes('json');
      const flaw = isJson ? flawOfJson(text) : null;
      // A conflict has named the lease already.
      const lease = over === seen ? leaseChange(entry, over) : '';
      const doubt = `${lease} ${flaw === null ? '' : `The stored value is JSON, and yours is not: ${flaw}`}`.trim();
      if (doubt !== '' && !isSure) return ask({ over, doubt });
      const result = await writeKey(entry.key, value, over);
      if (result.done) onEnd();
      else ask({ over: result.theirs });
    });
  const isOutdated = newest?.modRevision !== seen?.modRevision;
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        save(seen);
      }}
      onClickCapture={ignoreSecondClick}
      onKeyDown={(event) => {
        if (event.key === 'Escape') {
          event.stopPropagation();
          if (!isChanged || askToDrop()) onEnd();
        }
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) {
          event.preventDefault();
          if (!event.repeat) save(seen);
        }
      }}
    >
      {question?.doubt !== undefined && (
        <Notice cause={question}>
          <p>Nothing was saved yet. {question.doubt}</p>
          <div class="actions">
            <button type="button" onClick={() => save(question.over, true)}>
              Save it anyway
            </button>
          </div>
        </Notice>
      )}
      {question !== null && question.doubt === undefined && (
        <Notice cause={question}>
          <Conflict mine={entry} theirs={question.over} onOverwrite={() => save(question.over)} onEnd={onEnd} />
        </Notice>
      )}
      {job.error !== '' && <Notice cause={job.error}>{job.error}</Notice>}
      {isOutdated && question === null && !job.isRunning && (
        <p class="full">This key was {newest === null ? 'deleted' : 'changed'} after you began to edit it.</p>
      )}
      <textarea
        aria-label={format === 'hex' ? 'Value, as hexadecimal digits' : 'Value'}
        spellcheck={false}
        autofocus
        readOnly={job.isRunning}
        value={lines.text}
        onInput={({ currentTarget: { value } }) => {
          setLines((before) => edited(before, value));
          if (question?.doubt !== undefined) ask(null);
        }}
      />
      <div class="actions">
        <button type="submit" class="main">
          Save
        </button>
        <button type="button" onClick={onEnd}>
          Cancel
        </button>
      </div>
    </form>
  );
}

/** Comes into sight with each new `cause`. It takes the focus, so that a further Enter presses none of its buttons. */
function Notice({ cause, children }: { readonly cause: unknown; readonly children: ComponentChildren }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    box.current?.focus({ preventScroll: true });
    box.current?.scrollIntoView({ block: 'nearest' });
  }, [cause]);
  return (
    <div ref={box} class="conflict" role="alert" tabIndex={-1}>
      {children}
    </div>
  );
}

interface ConflictProps {
  readonly mine: Entry;
  readonly theirs: Entry | null;
  readonly onOverwrite: () => void;
  readonly onEnd: () => void;
}

function Conflict({ mine, theirs, onOverwrite, onEnd }: ConflictProps): JSX.Element {
  const isLeased = mine.lease !== '0';
  const gone = `${isLeased ? 'its lease has ended, or ' : ''}somebody deleted this key meanwhile`;
  const create = isLeased ? 'Create it without a lease' : 'Create it again';
  return (
    <>
      <p>
        Nothing was saved:{' '}
        {theirs === null ? gone : `somebody changed this key meanwhile, at revision ${grouped(theirs.modRevision)}`}.{' '}
        {leaseChange(mine, theirs)}
      </p>
      <div class="actions">
        <button type="button" onClick={onEnd}>
          {theirs === null ? 'Leave it deleted' : 'Keep theirs'}
        </button>
        <button type="button" onClick={onOverwrite}>
          {theirs === null ? create : 'Save mine over it'}
        </button>
      </div>
      {theirs !== null && <Value value={theirs.value} />}
    </>
  );
}

/** A write keeps the lease of the version that it replaces. Says what follows if that is not the lease of the edited version. */
function leaseChange(mine: Entry, over: Entry | null): string {
  const lease = over?.lease ?? '0';
  if (lease === mine.lease) return '';
  return lease === '0'
    ? 'The key has no lease now, so your value would stay until somebody deletes it.'
    : 'The key has another lease now, and your value would end with that lease.';
}
