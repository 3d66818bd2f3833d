import type { Column, Row } from './live-table.js';

interface ContainerStatus {
  readonly name: string;
  readonly ready?: boolean;
  readonly restartCount?: number;
  readonly state?: {
    readonly running?: object;
    readonly waiting?: { readonly reason?: string; readonly message?: string };
    readonly terminated?: { readonly exitCode: number; readonly reason?: string; readonly message?: string };
  };
  readonly lastState?: ContainerStatus['state'];
}

export interface Pod {
  readonly metadata: { readonly deletionTimestamp?: string };
  readonly spec: { readonly containers: readonly { readonly name: string }[] };
  readonly status?: {
    readonly message?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly message?: string }[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

/** Whether a printed pod neither runs nor is done. */
export function isInTrouble(row: Row, columns: readonly Column[]): boolean {
  const cell = (name: string): string => String(row.cells[columns.findIndex((column) => column.name === name)] ?? '');
  const status = cell('Status');
  if (status === 'Completed' || status === 'Succeeded') return false;
  const [ready, all] = cell('Ready').split('/');
  return status !== 'Running' || ready !== all;
}

export function runningContainers({ status }: Pod): readonly string[] {
  return (status?.containerStatuses ?? []).flatMap(({ name, state }) => (state?.running === undefined ? [] : [name]));
}

/** Why a pod does not run, in a few words, the most telling first; '' if nobody says. Its events have the whole text. */
export function reasonOf({ metadata, spec, status = {} }: Pod): string {
  if (metadata.deletionTimestamp !== undefined) return 'It is being deleted.';
  const scheduled = status.conditions?.find(({ type }) => type === 'PodScheduled');
  if (scheduled?.status === 'False' && scheduled.message) {
    return scheduled.message.replace(/^0\/\d+ nodes are available: (.*?)\.?(?: preemption: .*)?$/, 'no node fits: $1');
  }
  for (const container of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]) {
    const reason = reasonOfContainer(container);
    if (reason !== '') return spec.containers.length === 1 ? reason : `${container.name}: ${reason}`;
  }
  return status.message ?? status.conditions?.find((one) => one.status === 'False' && one.message)?.message ?? '';
}

function reasonOfContainer({ ready, state, lastState }: ContainerStatus): string {
  const { waiting, terminated = lastState?.terminated } = state ?? {};
  if (waiting === undefined && (ready || state?.terminated?.exitCode === 0)) return '';
  const { reason = '', message = reason } = waiting ?? {};
  if (reason.includes('Image')) return `no image: ${message.replace(/^Back-off pulling image "(.*?)".*$/, '$1')}`;
  if (terminated === undefined) return message;
  const why = [terminated.reason === 'Error' ? '' : terminated.reason, terminated.message].filter((text) => text);
  const ended = [`ended with status ${terminated.exitCode}`, ...why].join(', ');
  const pause = /^back-off (\S+) restarting/.exec(message)?.[1];
  return pause === undefined ? ended : `${ended}, starts again after ${pause}`;
}
