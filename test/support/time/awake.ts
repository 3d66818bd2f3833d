import { sleep } from '../servers/member-process.js';

const STEP_MS = 20;

/**
 * How long something takes, ms, in the time that this process had: where the machine stands still, or has no time for us,
 * that does not count. For bounds that tell "at once" from "when a time-out is over".
 */
export async function awakeMs(work: Promise<unknown>): Promise<number> {
  let isOver = false;
  const done = () => {
    isOver = true;
  };
  work.then(done, done);
  let ms = 0;
  for (; !isOver; ms += STEP_MS) await sleep(STEP_MS);
  await work;
  return ms;
}
