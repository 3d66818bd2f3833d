import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { call, KubeError } from './call.js';
import { ContainerChoice } from './container-choice.js';
import type { Pod } from './pod-state.js';
import { recoveries } from './server-state.js';

const LINES_MAX = 2000;
const TAIL = 200;
const FLUSH_MS = 150;

/** Log of a container, as it is written. */
export function Logs({ path, pod }: { readonly path: string; readonly pod: Pod }): JSX.Element {
  const names = pod.spec.containers.map(({ name }) => name);
  const [container, setContainer] = useState(names[0] ?? '');
  const [lines, setLines] = useState<readonly string[]>([]);
  const [note, setNote] = useState('');
  const box = useRef<HTMLPreElement>(null);
  const status = pod.status?.containerStatuses?.find(({ name }) => name === container);
  const started = status?.state?.waiting === undefined;
  useEffect(() => {
    const end = new AbortController();
    setLines([]);
    setNote('');
    void readLog(`${path}/log?follow=true&tailLines=${TAIL}&container=${container}`, end.signal, (more) => {
      if (!end.signal.aborted) setLines((old) => [...old, ...more].slice(-LINES_MAX));
    })
      .then(
        () => 'The log has ended.',
        (err) => (err instanceof KubeError ? err.message : 'The connection has ended, so later lines are missing.'),
      )
      .then((why) => end.signal.aborted || setNote(why));
    return () => end.abort();
  }, [path, container, started, status?.restartCount, recoveries.value]);
  useLayoutEffect(() => {
    const element = box.current;
    // A reader who has scrolled up is left there.
    if (element !== null && element.scrollHeight - element.scrollTop - element.clientHeight < 200) {
      element.scrollTop = element.scrollHeight;
    }
  }, [lines]);
  return (
    <div class="part value-box">
      <h3>Log</h3>
      <ContainerChoice names={names} chosen={container} onChoose={setContainer} />
      {lines.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, which the keyboard can do then.
        <pre class="log" ref={box} tabIndex={0}>
          {lines.join('\n')}
        </pre>
      )}
      {(note !== '' || lines.length === 0) && <p class="faint">{note || 'Nothing was written yet.'}</p>}
    </div>
  );
}

async function readLog(path: string, end: AbortSignal, onLines: (lines: readonly string[]) => void): Promise<void> {
  const response = await call(path, { accept: '*/*', signal: end });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let waiting: string[] = [];
  let rest = '';
  let timer = 0;
  const flush = (): void => {
    timer = 0;
    onLines(waiting);
    waiting = [];
  };
  for (;;) {
    const { done = true, value = '' } = (await reader?.read()) ?? {};
    if (done) break;
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    waiting = [...waiting, ...lines].slice(-LINES_MAX);
    if (timer === 0) timer = setTimeout(flush, FLUSH_MS);
  }
  if (rest !== '') waiting.push(rest);
  clearTimeout(timer);
  flush();
}
