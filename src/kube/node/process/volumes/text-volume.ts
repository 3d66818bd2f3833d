import type {
  DownwardAPIVolumeFile,
  Pod,
  ServiceAccountTokenProjection,
  Volume,
  VolumeProjection,
} from '../../../api/api-types.js';
import type { ControllerContext } from '../../../kit/index.js';
import { CONFIG_MAPS, SECRETS } from '../../../kit/index.js';
import type { VolumeFile } from '../../spec/config-files.js';
import { configFiles } from '../../spec/config-files.js';
import { ConfigObjects } from '../../spec/config-objects.js';
import { fieldValue, resourceOf } from '../../spec/downward.js';
import { sourcesOf } from '../../spec/volumes.js';
import { AccountToken } from './account-token.js';
import { AtomicFolder } from './atomic-folder.js';
import type { Ownership } from './ownership.js';
import { secretMode, tokenMode } from './ownership.js';

const DEFAULT_MODE = 0o644;
/** Retry interval after a failed update. The creation of a missing object is noticed without it. */
const RETRY_MS = 60_000;

export interface TextVolumeOptions {
  readonly path: string;
  readonly pod: Pod;
  readonly volume: Volume;
  readonly owner: Ownership;
  readonly context: ControllerContext;
}

/** Volume that is made from API objects and follows them: configMap, secret, downwardAPI, projected. */
export class TextVolume {
  readonly #options: TextVolumeOptions;
  readonly #context: ControllerContext;
  readonly #folder: AtomicFolder;
  readonly #sources: readonly VolumeProjection[];
  readonly #defaultMode: number;
  readonly #tokens = new Map<ServiceAccountTokenProjection, AccountToken>();
  readonly #ends: (() => void)[] = [];
  #pod: Pod;
  #timer: unknown = null;
  #writing: Promise<void> | null = null;
  #again = false;
  #opened = false;
  #failure = '';
  #closed = false;

  constructor(options: TextVolumeOptions) {
    this.#options = options;
    this.#context = options.context;
    this.#pod = options.pod;
    this.#folder = new AtomicFolder(options.path, options.owner);
    const { configMap, secret, downwardAPI, projected } = options.volume;
    this.#defaultMode = (configMap ?? secret ?? downwardAPI ?? projected)?.defaultMode ?? DEFAULT_MODE;
    this.#sources = sourcesOf(options.volume);
  }

  static is({ configMap, secret, downwardAPI, projected }: Volume): boolean {
    return Boolean(configMap ?? secret ?? downwardAPI ?? projected);
  }

  /** Writes the files, then follows their sources. @throws Error `configmap "x" not found` */
  async open(): Promise<string> {
    await this.#write();
    for (const { configMap, secret } of this.#sources) {
      if (configMap) this.#follow(CONFIG_MAPS, configMap.name);
      else if (secret) this.#follow(SECRETS, secret.name);
    }
    this.#opened = true;
    // Catch changes from before the sources were followed.
    this.#refresh();
    return this.#options.path;
  }

  /** Updates files that show labels and annotations of the pod. */
  changed(pod: Pod): void {
    this.#pod = pod;
    if (this.#opened) this.#refresh();
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const end of this.#ends) end();
    this.#context.clock.clearTimeout(this.#timer);
    await this.#writing;
  }

  #follow(kind: typeof CONFIG_MAPS | typeof SECRETS, name = ''): void {
    const { namespace = '' } = this.#pod.metadata;
    this.#ends.push(ConfigObjects.of(this.#context).follow(kind, namespace, name, () => this.#refresh()));
  }

  /** Updates the files in the background. If a source cannot be read, they stay as they were. */
  #refresh(): void {
    this.#again = true;
    if (this.#writing !== null || this.#closed) return;
    this.#writing = (async () => {
      while (this.#again && !this.#closed) {
        this.#again = false;
        try {
          await this.#write();
          this.#failure = '';
        } catch (err) {
          this.#warn((err as Error).message);
          this.#refreshAt(this.#context.clock.now() + RETRY_MS);
        }
      }
      this.#writing = null;
    })();
  }

  /** Logs an error once, however often it is repeated. */
  #warn(error: string): void {
    if (error === this.#failure) return;
    this.#failure = error;
    const { namespace, name } = this.#pod.metadata;
    const fields = { pod: `${namespace}/${name}`, volume: this.#options.volume.name, error };
    this.#context.log.warn('updating a volume failed', fields);
  }

  #refreshAt(at: number): void {
    const { clock } = this.#context;
    clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => this.#refresh(), Math.max(0, at - clock.now()));
  }

  async #write(): Promise<void> {
    const files = new Map<string, VolumeFile>();
    for (const source of this.#sources) for (const [path, file] of await this.#read(source)) files.set(path, file);
    if (this.#closed) return;
    await this.#folder.write(files);
    const renewals = [...this.#tokens.values()].map(({ renewAt }) => renewAt);
    if (renewals.length > 0) this.#refreshAt(Math.min(...renewals));
  }

  async #read({
    configMap,
    secret,
    downwardAPI,
    serviceAccountToken,
    ...other
  }: VolumeProjection): Promise<Map<string, VolumeFile>> {
    const { namespace = '' } = this.#pod.metadata;
    const { owner } = this.#options;
    const source = configMap ?? secret;
    if (source !== undefined) {
      const object = await ConfigObjects.of(this.#context).get(configMap ? CONFIG_MAPS : SECRETS, namespace, source);
      const files = object === null ? new Map<string, VolumeFile>() : configFiles(object, source, this.#defaultMode);
      if (secret) for (const [path, file] of files) files.set(path, { ...file, mode: secretMode(file.mode, owner) });
      return files;
    }
    if (downwardAPI) return this.#downward(downwardAPI.items ?? []);
    if (!serviceAccountToken) {
      if (Object.keys(other).length === 0) return new Map();
      throw new Error(`processes of this machine have no projected volumes of the kind ${Object.keys(other)[0]}`);
    }
    let token = this.#tokens.get(serviceAccountToken);
    if (token === undefined) {
      this.#tokens.set(serviceAccountToken, (token = new AccountToken(this.#context, serviceAccountToken)));
    }
    const content = Buffer.from(await token.read(this.#pod));
    return new Map([[serviceAccountToken.path, { content, mode: tokenMode(this.#defaultMode, owner) }]]);
  }

  async #downward(items: readonly DownwardAPIVolumeFile[]): Promise<Map<string, VolumeFile>> {
    const files = new Map<string, VolumeFile>();
    for (const { path, fieldRef, resourceFieldRef, mode = this.#defaultMode } of items) {
      let text = '';
      if (fieldRef) text = fieldValue(this.#pod, fieldRef.fieldPath, { podIp: '', hostIp: '' });
      else if (resourceFieldRef) text = await resourceOf(this.#pod, undefined, resourceFieldRef, this.#context);
      files.set(path, { content: Buffer.from(text), mode });
    }
    return files;
  }
}
