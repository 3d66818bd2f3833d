/** The messages between a member and the process that has started it, over Node's IPC channel. No port accepts them. */
import type { ChildProcess } from 'node:child_process';
import type { EnvFaults } from '../base/env/faults/faulty-env.js';

/** Environment variable of supervised members, which stop with their supervisor. */
export const SUPERVISED = 'KEEL_SUPERVISED';
/** Message from a member to its supervisor, once it serves clients. */
export const SERVES = 'serves';

/** A member's own view. IDs are hexadecimal. */
export interface MemberReport {
  readonly id: string;
  readonly clusterId: string;
  /** Null if the member knows no leader. */
  readonly leaderId: string | null;
  readonly isLearner: boolean;
  readonly term: number;
  readonly revision: number;
  readonly raftIndex: number;
  readonly appliedIndex: number;
  readonly members: readonly ListedMember[];
}

export interface ListedMember {
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

export interface MemberCalls {
  setFaults(faults: EnvFaults): true;
  /** Answers null until the member listens. */
  report(): MemberReport | null;
  /** Answers whether a linearizable read has succeeded. */
  read(): Promise<boolean>;
}

export interface MemberRequest {
  readonly id: number;
  readonly method: keyof MemberCalls;
  readonly args: readonly unknown[];
}

export interface MemberReply {
  readonly id: number;
  readonly result: unknown;
}

let lastId = 0;

/** @returns null if the process has ended, or has not answered in time */
export function callMember<M extends keyof MemberCalls>(
  child: ChildProcess | null,
  timeoutMs: number,
  method: M,
  ...args: Parameters<MemberCalls[M]>
): Promise<Awaited<ReturnType<MemberCalls[M]>> | null> {
  return new Promise((resolve) => {
    if (!child?.connected) return resolve(null);
    const request: MemberRequest = { id: ++lastId, method, args };
    const settle = (result: unknown): void => {
      clearTimeout(timer);
      child.off('message', onReply).off('disconnect', giveUp);
      resolve(result as never);
    };
    const onReply = ({ id, result }: MemberReply): void => {
      if (id === request.id) settle(result);
    };
    const giveUp = (): void => settle(null);
    const timer = setTimeout(giveUp, timeoutMs);
    // Any number of commands may wait for one member.
    child.setMaxListeners(0).on('message', onReply).on('disconnect', giveUp);
    // A failed send is followed by 'disconnect'.
    child.send(request, () => {});
  });
}
