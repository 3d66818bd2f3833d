import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Emulator } from '../terminal/emulator.js';
import { Terminal } from '../terminal/terminal.js';
import { call, getJson, KubeError } from './call.js';
import { ContainerChoice } from './container-choice.js';
import type { Outcome } from './exec-socket.js';
import { ExecSocket } from './exec-socket.js';

interface Session {
  readonly emulator: Emulator;
  readonly socket: ExecSocket;
}

const [COLUMNS, ROWS] = [80, 24];
const START = 'export TERM=xterm-256color; command -v bash >/dev/null && exec bash; exec sh';

/** @param names running containers */
export function Shell({ path, names }: { readonly path: string; readonly names: readonly string[] }): JSX.Element {
  const [container, setContainer] = useState(names[0] ?? '');
  const [session, setSession] = useState<Session | null>(null);
  const [turn, setTurn] = useState(0);
  const [end, setEnd] = useState<JSX.Element | string>('');
  useEffect(() => {
    const query = new URLSearchParams({ container, stdin: 'true', stdout: 'true', tty: 'true' });
    for (const word of ['sh', '-c', START]) query.append('command', word);
    const exec = `${path}/exec?${query}`;
    let frame = 0;
    const emulator = new Emulator(COLUMNS, ROWS, (text) => socket.type(text));
    const socket = new ExecSocket(exec, {
      onOutput(text) {
        emulator.write(text);
        if (frame !== 0) return;
        frame = requestAnimationFrame(() => {
          frame = 0;
          setTurn((before) => before + 1);
        });
      },
      onEnd: (outcome) => void explain(exec, outcome).then(setEnd),
    });
    setSession({ emulator, socket });
    setEnd('');
    return () => socket.close();
  }, [path, container]);
  return (
    <div class="part">
      <h3>Shell</h3>
      <ContainerChoice names={names} chosen={container} onChoose={setContainer} />
      {session !== null && <Terminal {...session} turn={turn} />}
      {end !== '' && <p role="status">{end}</p>}
    </div>
  );
}

/** Why a session is over. */
async function explain(exec: string, outcome: Outcome | null): Promise<JSX.Element | string> {
  if (outcome !== null) return `The shell has ended${outcome.status === 'Success' ? '.' : `: ${outcome.message}`}`;
  try {
    // Browsers do not say why a WebSocket was refused. A plain request is refused in words.
    await call(exec);
  } catch (err) {
    if (!(err instanceof KubeError)) throw err;
    if (err.status === 403 && err.message === 'Forbidden') return await proxyWorkaround();
    if (!/upgrade/i.test(err.message)) return err.message;
  }
  return 'The connection has ended.';
}

/** `kubectl proxy` refuses shells, since any page of the browser could ask it for one. */
async function proxyWorkaround(): Promise<JSX.Element> {
  const { serverAddressByClientCIDRs: [server] = [] } = await getJson<{
    readonly serverAddressByClientCIDRs?: readonly { readonly serverAddress: string }[];
  }>('/api');
  const url = `https://${server?.serverAddress}/ui/${location.hash}`;
  return (
    <>
      <code>kubectl proxy</code> lets no shell through. The server itself does, with a token: <a href={url}>{url}</a>
    </>
  );
}
