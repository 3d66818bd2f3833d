/** Flags of a program without their dashes: `{ 'quota-backend-bytes': 1e6 }`. */
export type Flags = Readonly<Record<string, string | number | boolean>>;

export interface MemberInfo {
  readonly name: string;
  /** Client URL, `http://127.0.0.1:port`. A restart keeps it. */
  readonly endpoint: string;
  readonly dataDir: string;
}

/** Calls from the test process to its keeper. Members are given by name. */
export interface KeeperApi {
  startCluster(size: number, flags: Flags): Promise<MemberInfo[]>;
  /** @returns path of the kubeconfig */
  startKube(flags: Flags): Promise<string>;
  leader(): Promise<string>;
  kill(name: string): Promise<void>;
  restart(name: string): Promise<void>;
  pause(name: string): Promise<void>;
  resume(name: string): Promise<void>;
  log(name: string): Promise<string>;
  /** @returns the link's number, and its URL for each member */
  openLink(): Promise<{ link: number; endpoints: string[] }>;
  setLink(link: number, isCut: boolean): Promise<void>;
  cut(name: string, peer: string | null, options: { oneWay: boolean; silent: boolean }): Promise<unknown>;
  slow(name: string, options: { byMs: number; disk: boolean }): Promise<unknown>;
  heal(): Promise<void>;
}

export interface KeeperRequest {
  readonly id: number;
  readonly method: keyof KeeperApi;
  readonly args: readonly unknown[];
}

/** The keeper sends this whenever a member's process has started or ended. */
export interface ProcessChange {
  readonly name: string;
  readonly pid: number | undefined;
}

export interface KeeperReply {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}
