/**
 * Shell commands that create a view, in a mount namespace of its own. The shell has the root folder of the node, which
 * no mount of this namespace changes, and its working directory is the namespace's root: see `Namespaces.create`. So
 * all tools are loaded from the machine, and `mount` enters the view only afterwards.
 */
import { shellWord, shellWords } from '../../../base/util/text/shell-word.js';
import type { View } from './view.js';
import { MACHINE } from './view.js';

/** Descriptor of a root folder: first the node's, and after these commands the view's. */
export const ROOT_FD = 4;
export const OWN_MOUNTS = '/proc/self/ns/mnt';

/** @param root empty folder in which the new root is assembled */
export function viewScript(view: View, root: string, isReadOnly = false): string {
  const here = (path: string): string => `.${path}`;
  const lines = [
    // A source may contain the new root, whose mounts must not be copied with it: their mount points could not be removed.
    `mount -t tmpfs -o mode=755 --make-unbindable keel ${shellWord(root)}`,
    `cd ${shellWord(root)}`,
    `mkdir -p ${shellWords([MACHINE, ...view.folders, ...view.bound].map(here))}`,
  ];
  if (view.files.length > 0) lines.push(`touch ${shellWords(view.files.map(here))}`);
  // Sources wait directly below the root. A pod could cover any other folder above them with links of its own.
  const staged = view.mounts.map((mount, i) => ({ ...mount, stage: `/.mount-${i}` }));
  lines.push('folders=.');
  for (const { source, stage } of staged) {
    lines.push(`if [ -d ${shellWord(source)} ]; then folders="$folders .${stage}"; else : >.${stage}; fi`);
  }
  lines.push('mkdir -p $folders');
  // Mount all at once: a process for each would take longer than the mounts.
  const table = [...view.bound.map((path) => ({ source: path, stage: path })), ...staged].map(
    ({ source, stage }) => `${fstabWord(source)} ${fstabWord(root + stage)} none rbind 0 0`,
  );
  const file = `${here(MACHINE)}/mounts`;
  lines.push(
    `printf '%s\\n' ${shellWords(table)} >${file}`,
    `mount -a -T ${file}`,
    `mount --make-private ${shellWord(root)}`,
  );
  for (const { folder, mode, linked, copied } of view.rest) {
    const from = folder === '/' ? '' : folder;
    const into = shellWord(here(folder));
    if (mode !== 0o755) lines.push(`chmod ${mode.toString(8)} ${into}`);
    if (linked.length > 0) lines.push(`ln -s ${shellWords(linked.map((name) => `${MACHINE}${from}/${name}`))} ${into}`);
    if (copied.length > 0) lines.push(`cp -P ${shellWords(copied.map((name) => `${from}/${name}`))} ${into}`);
  }
  for (const { stage, identity, readOnly } of staged) {
    const replaced = "{ echo 'a subPath was replaced during the start' >&2; exit 1; }";
    if (identity !== undefined) lines.push(`[ "$(stat -c %d:%i .${stage})" = ${identity} ] || ${replaced}`);
    if (readOnly) lines.push(`mount -o remount,bind,ro ${shellWord(root + stage)}`);
  }
  lines.push(`exec pivot_root . ${here(MACHINE)}`);

  const mount = (...words: string[]): string =>
    `mount --namespace ${OWN_MOUNTS} --internal-only --no-mtab ${shellWords(words)}`;
  return [
    // Not an argument: the names of a large folder exceed its limit.
    `printf %s ${shellWord(lines.join('\n'))} | nsenter --mount=${OWN_MOUNTS} sh -e`,
    // pivot_root has moved the working directory of this shell to the new root.
    `exec ${ROOT_FD}<.`,
    'cd -P /',
    // From here on the view may hold programs and libraries of the pod.
    ...staged.map(({ stage, path }) => mount('--move', stage, path)),
    `rm -fd ${staged.map(({ stage }) => `/proc/self/fd/${ROOT_FD}${stage}`).join(' ')}`,
    ...(isReadOnly ? ['/', MACHINE, ...view.bound] : []).map((path) => mount('-o', 'remount,bind,ro', path)),
    mount('-t', 'proc', 'proc', '/proc'),
  ].join('\n');
}

/** Escapes a path for fstab(5). */
function fstabWord(path: string): string {
  return path.replace(/[\s\\#]/g, (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`);
}
