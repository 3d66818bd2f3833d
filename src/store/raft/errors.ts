/** Bad configuration, or a state from disk that contradicts itself or a follower's. */
export class RaftError extends Error {
  override readonly name = 'RaftError';
  /** ERR_RAFT_CONFIG: a bad setting. ERR_RAFT_STATE: the state to start from contradicts itself, or a follower's. */
  readonly code: 'ERR_RAFT_CONFIG' | 'ERR_RAFT_STATE';

  constructor(code: 'ERR_RAFT_CONFIG' | 'ERR_RAFT_STATE', message: string) {
    super(message);
    this.code = code;
  }
}
