/** The program in the guest that plays one scenario. Its argument is a `Recording` as JSON. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Recording } from './recorder.js';
import { Recorder } from './recorder.js';
import type { Scenario } from './scenarios.js';
import { SCENARIOS } from './scenarios.js';

const recording: Recording = JSON.parse(process.argv[2] as string);
const scenario = SCENARIOS[recording.scenario] as Scenario;
const recorder = new Recorder(recording, scenario);
await scenario.play(recorder);
await recorder.killAll();
const { ledger, revisionAtBegin } = recorder;
writeFileSync(join(recording.dir, 'records.json'), JSON.stringify({ ledger, revisionAtBegin }));
