/** A replica with node-cron. Arguments: the folder that has node-cron, the endpoints, a log file, and how far its clock is ahead. */
import { appendFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [modules, endpoints, log, skewMs] = process.argv.slice(2);
const TrueDate = Date;
globalThis.Date = class extends TrueDate {
  constructor(...given) {
    super(...(given.length > 0 ? given : [Date.now()]));
  }
  static now = () => TrueDate.now() + Number(skewMs);
};

const cron = createRequire(import.meta.url)(join(modules, 'node-cron'));
const { KeelClient } = await import('../../dist/client/index.js');
const runCoordinator = new KeelClient({ endpoints }).cronCoordinator();
const note =
  (what) =>
  ({ date }) =>
    appendFileSync(log, `${what} ${date.getTime()}\n`);
const task = cron.schedule('* * * * * *', note('ran'), { name: 'job', distributed: true, runCoordinator });
task.on('execution:missed', note('overslept'));
process.once('disconnect', () => process.exit());
