import type { Env } from '../../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { checkSum, gather, storedBytes } from '../layout/file-bytes.js';
import type { BackupFile } from '../layout/layout.js';
import { continues, DamagedFile, historyFolder, LAYOUT_VERSION, LAYOUTS, wrongSize } from '../layout/layout.js';
import { firstObject, LogListing, listSnapshots } from '../layout/listing.js';
import { decodeLogFile } from '../layout/log-file.js';
import { checkSnapshot } from '../layout/snapshot-file.js';
import { DAY_MS, HOUR_MS } from '../plan/decide.js';
import type { SnapshotFacts, Verdict } from '../plan/facts.js';
import type { ReadAccess } from './read-access.js';
import type { Report } from './report.js';

export interface FolderInspectorParts {
  readonly env: Env;
  readonly store: ObjectStore;
  readonly report: Report;
  readonly readAccess: ReadAccess;
}

/** What the names of the log files show, from the newest snapshot onwards. */
export interface LogSurvey {
  /** The last file that the snapshot and the log reach without a hole; null without a snapshot. */
  readonly end: BackupFile | null;
  /** The newest files, whether or not they follow a hole. */
  readonly latest: readonly BackupFile[];
  /** The files to read back: all files that have changed since the last check, and the newest added files. */
  readonly samples: readonly BackupFile[];
  readonly bytes: number;
  readonly seen: Seen;
}

/** The highest index and the latest modification time among a set of log files. */
interface Seen {
  index: number;
  modifiedAt: number;
}

const LATEST_FILES = 16;
const SAMPLE_FILES = 32;
const SAMPLE_BYTES = 8 << 20;
/** A log with more files is listed less often, so that listing it costs about one S3 request per inspection on average. */
const FILES_PER_INSPECTION = 1000;

/** Inspects the folder of one history, and produces facts. It needs no key, since it only verifies checksums. */
export class FolderInspector {
  /** Number of files that the last inspection could only check by their size. */
  uncheckedFiles = 0;
  readonly #parts: FolderInspectorParts;
  readonly #history: string;
  /** The layouts of which the history has files; null if that is not known. */
  #layouts: readonly number[] | null = null;
  /** The snapshots of the last listing, keyed by name, in log order. */
  #snapshots = new Map<string, SnapshotFacts>();
  readonly #damagedLogs = new Set<string>();
  /** How far earlier checks have covered the log files. */
  #seen: Seen = { index: 0, modifiedAt: 0 };
  /** The last survey of the log; null if it may no longer hold. */
  #surveyed: { readonly snapshot: string; readonly at: number; readonly files: number } | null = null;

  constructor(parts: FolderInspectorParts, history: string) {
    this.#parts = parts;
    this.#history = history;
  }

  get snapshots(): SnapshotFacts[] {
    return [...this.#snapshots.values()];
  }

  /** Makes the next inspection a full inspection, since other members may have changed the folder. */
  forget(): void {
    this.#layouts = null;
    this.#surveyed = null;
  }

  /** Lists the snapshots. A verdict stays valid while its file is unchanged. */
  *listSnapshots(): Task<BackupFile[]> {
    const { store } = this.#parts;
    // Check once for files of layout 1. Most histories have none, which saves half of the listings.
    this.#layouts ??= (yield* firstObject(store, historyFolder(this.#history, 1))) ? LAYOUTS : [LAYOUT_VERSION];
    const files = yield* listSnapshots(store, this.#history, this.#layouts);
    this.#snapshots = new Map(files.map((file) => [file.name, this.#factsOf(file)]));
    return files;
  }

  #factsOf(file: BackupFile): SnapshotFacts {
    const known = this.#snapshots.get(file.name);
    const isUnchanged = known?.file.modifiedAt === file.modifiedAt && known.file.size === file.size;
    if (isUnchanged && known.file.sum?.crc === file.sum?.crc) return known;
    // Members write no object twice, so a file that has changed is damaged until a read shows otherwise.
    const isSuspect = known !== undefined || !isListedWhole(file);
    return { file, verdict: isSuspect ? 'damaged' : 'unchecked', triedAt: Number.NEGATIVE_INFINITY };
  }

  /** Reads a listed snapshot back. */
  *readSnapshot({ name }: BackupFile): Task<Verdict> {
    const known = this.#snapshots.get(name);
    if (known === undefined) return 'damaged';
    const { file } = known;
    const read = yield* this.#readBack(file);
    const staysDamaged = !isListedWhole(file) || (read === 'unchecked' && known.verdict === 'damaged');
    const verdict = staysDamaged ? 'damaged' : read;
    this.#snapshots.set(name, { file, verdict, triedAt: this.#parts.env.clock.now() });
    return verdict;
  }

  /**
   * Returns the verdict of the first undamaged snapshot of the newest state, or `damaged` if there is none. A snapshot is read again once
   * a day, or at every call while it is unchecked.
   */
  *checkNewestSnapshot(): Task<Verdict> {
    const { snapshots } = this;
    const now = this.#parts.env.clock.now();
    const newestIndex = snapshots.at(-1)?.file.index;
    for (const known of snapshots.filter(({ file }) => file.index === newestIndex)) {
      const isDue = known.verdict === 'unchecked' || now - known.triedAt >= DAY_MS;
      const verdict = isDue ? yield* this.readSnapshot(known.file) : known.verdict;
      if (verdict !== 'damaged') return verdict;
    }
    return 'damaged';
  }

  /** Whether the last survey of the log may be reused, because the log is long and was listed recently. */
  isSurveyRecent(newest: BackupFile | undefined, inspectEveryMs: number): boolean {
    const surveyed = this.#surveyed;
    if (surveyed === null || surveyed.snapshot !== newest?.name) return false;
    const holdsMs = Math.min(HOUR_MS, inspectEveryMs * Math.floor(surveyed.files / FILES_PER_INSPECTION));
    return this.#parts.env.clock.now() - surveyed.at < holdsMs;
  }

  *surveyLog(snapshot: BackupFile | undefined): Task<LogSurvey> {
    const { env, store } = this.#parts;
    const at = env.clock.now();
    const listing = new LogListing(store, this.#history, snapshot?.index ?? 0, this.#layouts ?? LAYOUTS);
    const before = this.#seen;
    const seen = { ...before };
    const changed: BackupFile[] = [];
    const newest: BackupFile[] = [];
    let end = snapshot ?? null;
    let files = 0;
    let bytes = 0;
    for (let file = yield* listing.next(); file !== null; file = yield* listing.next()) {
      if (newest.push(file) > SAMPLE_FILES) newest.shift();
      if (file.index === snapshot?.index || wrongSize(file) !== null || this.#damagedLogs.has(file.name)) continue;
      if (end !== null && continues(file, end.index)) end = file;
      const isChanged = file.index <= before.index && file.modifiedAt > before.modifiedAt;
      if (isChanged && changed.length < SAMPLE_FILES) changed.push(file);
      seen.index = Math.max(seen.index, file.index);
      seen.modifiedAt = Math.max(seen.modifiedAt, file.modifiedAt);
      files++;
      bytes += file.size;
    }
    this.#surveyed = { snapshot: snapshot?.name ?? '', at, files };
    let room = SAMPLE_BYTES;
    const added = newest.filter(({ index }) => index > Math.max(before.index, snapshot?.index ?? 0)).reverse();
    const samples = [...changed, ...added.filter(({ size }) => (room -= size) >= 0)];
    return { end, latest: newest.slice(-LATEST_FILES), samples, bytes, seen };
  }

  /** Returns the worst verdict on the files that a restore of the newest state needs. Later surveys leave damaged files out. */
  *check({ samples, seen }: LogSurvey): Task<Verdict> {
    let worst = yield* this.checkNewestSnapshot();
    this.uncheckedFiles = worst === 'unchecked' ? 1 : 0;
    if (worst === 'damaged') return worst;
    for (const [place, file] of samples.entries()) {
      const verdict = yield* this.#readBack(file);
      if (verdict === 'unchecked') {
        // Stop, since the other reads would be denied too. `#seen` is not advanced, so the next inspection tries them again.
        this.uncheckedFiles += samples.length - place;
        return worst === 'damaged' ? worst : verdict;
      }
      if (verdict === 'intact') continue;
      this.#damagedLogs.add(file.name);
      worst = verdict;
    }
    this.#seen = seen;
    return worst;
  }

  *#readBack(file: BackupFile): Task<Verdict> {
    const { store, report, readAccess } = this.#parts;
    const stored = storedBytes(store, file, () => readAccess.allowed());
    try {
      if (file.layout > 1) yield* checkSum(stored);
      else if (file.first === 0) yield* checkSnapshot(file, stored);
      else decodeLogFile(file, yield* gather(stored), null);
      return 'intact';
    } catch (err) {
      if (!(err instanceof DamagedFile)) throw err;
      if ((err.cause as { code?: string } | undefined)?.code === 'ERR_S3_DENIED') {
        readAccess.denied();
        report.denied(err);
        return 'unchecked';
      }
      if (wrongSize(file) === null) readAccess.allowed();
      report.damaged(err);
      return 'damaged';
    }
  }
}

function isListedWhole(snapshot: BackupFile): boolean {
  return wrongSize(snapshot) === null && (snapshot.sum !== null || snapshot.layout === 1);
}
