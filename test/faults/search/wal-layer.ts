import fc from 'fast-check';
import * as model from '../../store/storage/wal/crash-model.js';
import { sample, stepsLayer } from './steps-layer.js';

const anyRun = fc.tuple(model.options, model.steps, fc.constantFrom(0, 0, 100_000));
const VERDICT = 'the write-ahead log (src/store/storage/wal) does not return after a crash what it has synced';

export const wal = stepsLayer<model.Step>(VERDICT, (seed) => {
  const [options, drawn, syncErrorPpm] = sample(anyRun, seed);
  return {
    setting: `a log with segments of ${options.segmentBytes} bytes${syncErrorPpm > 0 ? ', where some fsyncs fail' : ''}`,
    steps: drawn,
    play(steps, note) {
      for (const step of steps) note?.(describe(step));
      note?.('a last crash, and the log is opened again');
      model.play(seed, options, steps, { syncErrorPpm });
    },
  };
});

function describe(step: model.Step): string {
  switch (step.kind) {
    case 'save': {
      const replacing = step.overwrite > 0 ? ` in place of up to ${step.overwrite} uncommitted entries` : '';
      return `save ${step.count} entries${replacing}${step.state ? ' and a hard state' : ''}, ${step.sync ? 'with a sync' : 'with a sync only for a new term'}`;
    }
    case 'run':
      return `the disk completes up to ${step.events} operations`;
    case 'crash':
      return `${step.mode === 'process' ? 'the process crashes' : 'the power fails'}, and the log is opened again`;
    case 'advance':
      return 'record a snapshot, and release the segments before it';
  }
}
