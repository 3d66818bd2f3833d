import type { KubeObject } from '../../../../src/kube/api/object.js';
import { isOwnedBy, titleOf, uidOf } from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE } from './rule.js';

const scheduledMs = ({ metadata }: KubeObject): number =>
  Date.parse(metadata.annotations!['batch.kubernetes.io/cronjob-scheduled-timestamp']!);

export const CRON_JOB_RULES: Rule[] = [
  {
    says: 'No scheduled time starts two Jobs',
    upstream: 'cronjob: syncCronJob and getJobName',
    kind: 'Job',
    actor: 'cronjob-controller',
    onWrite({ before, object: job }, history) {
      const cronJob = history.controllerOf(job);
      if (before !== undefined || cronJob === undefined) return NOT_APPLICABLE;
      const twins = history.timeline
        .flatMap((entry) => ('object' in entry && entry.object.kind === 'Job' ? [entry.object] : []))
        .filter((other) => other !== job && isOwnedBy(other, cronJob) && scheduledMs(other) === scheduledMs(job));
      // Kubernetes starts a second Job if the first is gone before the controller has seen its time in the status.
      const isRecorded = Date.parse(history.atRest(cronJob)?.status.lastScheduleTime) >= scheduledMs(job);
      const twin = twins.find((other) => isRecorded || history.withUid(uidOf(other)) !== undefined);
      return twin && `${titleOf(job)} has the same scheduled time as the earlier ${titleOf(twin)}`;
    },
  },
];
