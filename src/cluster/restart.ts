import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import { hasData } from './cluster-config.js';
import { awaitService, resolveName } from './fault-commands.js';
import type { LocalMembers } from './local-members.js';
import { DataFailure } from './local-members.js';
import { askStoredLists, compareMembers } from './stored-members.js';

/** `keel cluster restart`. @param file the configuration as the file has it now */
export async function restart(members: LocalMembers, file: ClusterConfig, word = ''): Promise<string> {
  if (!members.has(word) && file.members.some(({ name }) => name === word)) {
    throw new Error(
      `${word} is new in ${file.file}. If it is a further member, run "keel cluster add ${word}". A restart takes no changed name`,
    );
  }
  const name = await resolveName(members, word);
  const { settings, notes } = withNewFlags(members.get(name).settings, file);
  await members.stop(name);
  members.set(settings);
  const lists = hasData(settings) ? [] : await askStoredLists(members.config);
  const found = lists.length === 0 ? null : compareMembers(members.config, lists);
  const mismatch = found?.mismatches.find(({ member }) => member === settings);
  if (mismatch !== undefined) throw new Error(mismatch.advice);
  members.start(name, found?.list.members);
  const obstacles = await awaitService(members, [name]).catch((err: Error) => {
    if (!(err instanceof DataFailure) || members.config.members.length < 3) throw err;
    throw new Error(
      `${err.message}\nTo give it the data of the others, run "keel cluster remove ${name}" and "keel cluster add ${name}"`,
    );
  });
  return [...notes, `restarted ${name}`, ...obstacles].join('\n');
}

/** Takes only the flags from the file. With another name, directory or address, the member would lose its data or its peers. */
function withNewFlags(
  running: ClusterMember,
  { file, members }: ClusterConfig,
): { settings: ClusterMember; notes: string[] } {
  const { name } = running;
  const wanted =
    members.find((one) => one.name === name) ?? members.find((one) => `${one.peerUrls}` === `${running.peerUrls}`);
  if (wanted === undefined)
    return { settings: running, notes: [`${name} is no longer in ${file}, so it keeps its name and its settings`] };
  const [kept, changed] = [fixedSettingsOf(running), fixedSettingsOf(wanted)];
  const notes = Object.keys(kept)
    .filter((key) => kept[key] !== changed[key])
    .map(
      (key) =>
        `"${key}" of ${name} has changed in ${file}, but a restart does not take that: it stays ${kept[key] ?? 'unset'}`,
    );
  const { 'wal-dir': _, ...flags }: Record<string, string> = wanted.flags;
  if (kept['wal-dir'] !== undefined) flags['wal-dir'] = kept['wal-dir'];
  return { settings: { ...running, flags }, notes };
}

function fixedSettingsOf({
  name,
  dataDir,
  clientUrls,
  peerUrls,
  flags,
}: ClusterMember): Record<string, string | undefined> {
  return {
    name,
    dataDir,
    'wal-dir': flags['wal-dir'],
    listenClientUrls: clientUrls.join(),
    listenPeerUrls: peerUrls.join(),
  };
}
