/** `keelctl undo`: makes a plan, has it confirmed, and carries it out. */

import { TXN_BYTES_MAX } from '../../../../client/recipe-parts/txn-limits.js';
import { rangeOfPrefix } from '../../../../tools/keys/ranges.js';
import { hasCode } from '../../../../tools/keys/retry.js';
import { Exit, Fail } from '../../../../tools/terminal/fail.js';
import { readLine } from '../../../../tools/terminal/password.js';
import { Progress } from '../../../../tools/terminal/progress.js';
import { exitOnInterrupt } from '../../../../tools/terminal/save-file.js';
import { markDeleted, markDeletedInFile } from '../../../../tools/undo/came-and-went.js';
import { ObjectWriter } from '../../../../tools/undo/objects/object-writer.js';
import type { PlanFolders } from '../../../../tools/undo/plan.js';
import { Plan, planFolders } from '../../../../tools/undo/plan.js';
import type { Planned } from '../../../../tools/undo/planner.js';
import { restoreState, revertRevisions } from '../../../../tools/undo/planner.js';
import type { Selection } from '../../../../tools/undo/selection.js';
import type { Live } from '../../../../tools/undo/sources/live.js';
import { compacted } from '../../../../tools/undo/sources/live.js';
import type { Source } from '../../../../tools/undo/sources/state.js';
import { absenceText } from '../../../../tools/undo/sources/state.js';
import { withWorkFolder } from '../../../../tools/undo/sources/work-folder.js';
import { PlanWriter } from '../../../../tools/undo/writer.js';
import type { Context } from '../../../common/context.js';
import { errorText } from '../../../common/context.js';
import { wantsJson } from '../arguments.js';
import { withSource } from '../choose-source.js';
import { withLive } from '../open-live.js';
import { keyCount } from '../output.js';
import { makingRoom, quotaWarning } from './quota.js';
import { abortText, failureText, printPlan, printResult } from './report.js';
import type { NewRequest, Request } from './request.js';
import { requestOf } from './request.js';

const ANY_KEY: Selection = { range: rangeOfPrefix(''), label: 'any key', hint: '' };

export async function runUndo(context: Context, args: string[]): Promise<void> {
  const request = requestOf(context.flags, args);
  const { range } = ('selection' in request && request.selection) || ANY_KEY;
  await withLive(context, range, (live) =>
    withWorkFolder(context.io, (dir) => new Undo(context, live, dir).run(request)),
  );
}

class Undo {
  readonly #context: Context;
  readonly #live: Live;
  readonly #folders: PlanFolders;
  readonly #progress: Progress;
  #plan: Plan | null = null;

  constructor(context: Context, live: Live, work: string) {
    this.#context = context;
    this.#live = live;
    this.#folders = planFolders(work, live.clusterId);
    this.#progress = new Progress(context.io);
  }

  async run(request: Request): Promise<void> {
    const { flags, io } = this.#context;
    exitOnInterrupt(io, () => `interrupted\n${this.#standing()}`);
    try {
      if (request.form === 'continue' || request.form === 'abort') {
        this.#plan = await Plan.open(this.#folders, flags.changed('plan') ? flags.string('plan') : null);
        this.#plan.mustBeFor(this.#context.endpoints);
      } else {
        if (!flags.bool('dry-run')) Plan.mustHaveNoUnfinished(this.#folders);
        await withSource(this.#context, this.#live, request.to, (source) => this.#makePlan(request, source));
      }
      const plan = this.#plan as Plan;
      await (request.form === 'abort' ? this.#abort(plan) : this.#carryOut(plan));
    } finally {
      this.#progress.clear();
      await this.#plan?.close();
    }
  }

  async #makePlan(request: NewRequest, source: Source): Promise<void> {
    const live = this.#live;
    const { flags } = this.#context;
    const choices = { deletesNewer: flags.bool('delete-newer'), isOnlyDeleted: flags.bool('only-deleted') };
    const selection = request.selection ?? ANY_KEY;
    const { label, hint } = selection;
    const scope = request.selection === null ? '' : ` for ${label}`;
    if (request.form === 'state') {
      const old = await source.at(request.to ?? source.revision);
      await this.#savePlan(
        choices.isOnlyDeleted
          ? `take back the deletes since ${old.label}${scope}`
          : `put ${label} back to ${old.label}`,
        restoreState(live, old, choices),
        () => absenceText(source, old, 'the newest revision', selection),
      );
      return;
    }
    const { from, to } = request;
    const revisions = to === from + 1 ? `revision ${to}` : `revisions ${from + 1} to ${to}`;
    const plan = await this.#savePlan(
      `take back ${choices.isOnlyDeleted ? 'the deletes of ' : ''}${revisions}${scope}`,
      revertRevisions(live, source, request, choices),
      async () => `${revisions} left no key changed${live.isPartial ? ' that this user may read' : ''}${scope}${hint}`,
    );
    const compactRevision = await markDeleted(live, plan, { from: to, to: live.revision }, this.#progress);
    if (compactRevision === 0) return;
    if (source.past === undefined) throw compacted(revisions);
    this.#maybeWarnOfGap(await markDeletedInFile(source.past, plan, { from: to, to: compactRevision }));
  }

  async #savePlan(title: string, steps: AsyncIterable<Planned>, ifEmpty: () => Promise<string>): Promise<Plan> {
    const { parts, isPartial, revision } = this.#live;
    const { endpoints } = this.#context;
    this.#plan = await Plan.create(this.#folders, { title, endpoints, parts, isPartial, revision });
    let count = 0;
    for await (const [step, value] of steps) {
      await this.#plan.add(step, value);
      if (++count % 1000 === 0) this.#progress.count('Reading keys', count);
    }
    this.#progress.clear();
    if (count === 0) throw new Fail(Exit.ERROR, await ifEmpty());
    await this.#plan.save();
    return this.#plan;
  }

  async #carryOut(plan: Plan): Promise<void> {
    const context = this.#context;
    const { flags, io } = context;
    const limits = { ops: flags.int('max-txn-ops'), bytes: flags.int('max-request-bytes') || TXN_BYTES_MAX };
    const objects = plan.journal.hasObjects
      ? await ObjectWriter.open(this.#live, plan, (await import('./kube-types.js')).KUBE_TYPES)
      : null;
    // A kept plan must not lose objects to a dry run.
    if (!plan.isKept) await objects?.sift();
    const writer = new PlanWriter(this.#live, plan, objects, limits, {
      onProgress: () => this.#showProgress(plan),
      onSplit: (reason) => {
        io.err(`Warning: ${errorText(reason)}; so the plan takes several transactions, and is not atomic\n`);
        this.#maybeWarnOfUnreadable(objects, { isAtomic: false });
      },
    });
    const isAtomic = await writer.isAtomic();
    await printPlan(context, plan, { isAtomic });
    this.#maybeWarnOfUnreadable(objects, { isAtomic });
    const warning = plan.writes > 0 ? await quotaWarning(context, this.#live, plan) : null;
    if (warning !== null) io.err(`Warning: ${warning}\n`);
    const isDryRun = flags.bool('dry-run');
    if (!isDryRun && plan.writes > 0) await this.#write(plan, writer);
    await printResult(context, plan);
    if (!isDryRun) await plan.discard();
    if (failureText(plan) !== '') throw new Fail(Exit.ERROR, failureText(plan));
  }

  async #write(plan: Plan, writer: PlanWriter): Promise<void> {
    const { subject, journal } = plan;
    try {
      await this.#confirm();
      await this.#live.refresh();
      const newest = this.#live.revision;
      if (newest < Math.max(subject.revision, journal.lastRevision)) {
        throw new Error(
          `the cluster is at revision ${newest}, which is older than the plan; it is another cluster, or was restored`,
        );
      }
      const sincePlan = { from: subject.revision, to: newest };
      this.#maybeWarnOfGap(await markDeleted(this.#live, plan, sincePlan, this.#progress));
      await writer.run();
      this.#progress.clear();
    } catch (err) {
      // A plan is worth keeping exactly if a part of it is written, or may be.
      if (plan.isBegun) await plan.keep();
      else await plan.discard();
      const advice = hasCode(err, 'ERR_NO_SPACE') ? `\n${makingRoom(this.#context, this.#live, plan)}` : '';
      throw new Fail(Exit.ERROR, `${errorText(err)}\n${this.#standing()}${advice}`);
    }
  }

  async #confirm(): Promise<void> {
    const { flags, io } = this.#context;
    if (flags.bool('yes')) return;
    io.err('Write these changes? [y/N] ');
    const answer = await readLine(io);
    if (io.hidden === undefined) io.err('\n');
    if (!/^y(es)?$/i.test(answer.trim())) throw new Error('the plan was not confirmed; answer y, or give --yes');
  }

  async #abort(plan: Plan): Promise<void> {
    const { flags, io } = this.#context;
    const isJson = wantsJson(flags);
    if (isJson) await printResult(this.#context, plan);
    const dir = (await plan.hasUnwrittenValues()) ? await plan.setAside() : null;
    if (dir === null) await plan.discard();
    if (isJson) io.err(abortText(plan, dir));
    else io.out(abortText(plan, dir));
  }

  #showProgress({ isKept, journal, writes }: Plan): void {
    if (isKept) this.#progress.showOrLog('Writing keys', journal.written, writes);
  }

  #maybeWarnOfUnreadable(objects: ObjectWriter | null, { isAtomic }: { readonly isAtomic: boolean }): void {
    const { all = 0, unreadable = 0 } = objects?.counts ?? {};
    if (unreadable === 0 || all === 1) return;
    const effect = isAtomic
      ? 'all objects share one revision, and a watch that breaks among them misses some'
      : 'an object may be written before its owner; stop the garbage collector until the undo has ended';
    this.#context.io.err(
      `Warning: the owners of ${keyCount(unreadable)} cannot be read, as under encryption. So ${effect}\n`,
    );
  }

  #maybeWarnOfGap(compactRevision: number): void {
    if (compactRevision === 0) return;
    const gap = `the history up to revision ${compactRevision} has been compacted`;
    this.#context.io.err(
      `Warning: ${gap}, so a key that was created and deleted again until then counts as unchanged\n`,
    );
  }

  /** Tells the user where a command that ends early has left the cluster. */
  #standing(): string {
    const { written = 0, sentKey = null } = this.#plan?.journal ?? {};
    if (this.#plan?.isKept) return `The undo has written at least ${keyCount(written)}; ${this.#plan.wayOut}.`;
    return written === 0 && sentKey === null
      ? 'Nothing was written.'
      : 'The plan was written whole or not at all; the command history shows which.';
  }
}
