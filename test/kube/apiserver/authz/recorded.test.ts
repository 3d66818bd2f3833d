import { expect, test } from 'vitest';
import { compareWithRecord } from '../../support/differential/access/run.js';
import { Client, TOKEN_FILE } from '../../support/differential/servers.js';
import { Plane } from '../../support/plane.js';

test('the default roles and the verdicts on drawn requests are those recorded of kube-apiserver', {
  timeout: 300_000,
}, async () => {
  const plane = await Plane.start('embedded', { controllers: [], tokenFile: TOKEN_FILE });
  try {
    const report = await compareWithRecord(new Client(Number(new URL(plane.kube.url).port)));
    expect([...report.groups.values()].map(([line]) => line)).toEqual([]);
    expect(report.accepted).toBeGreaterThan(300);
  } finally {
    await plane.stop();
  }
});
