import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { SimDisk } from '../../../../src/sim/env/disk/disk.js';
import { makeMemberFolder } from '../../../../src/store/server/data-dir/markers.js';

function disk(): SimDisk {
  return new SimDisk({ schedule: () => {}, rng: new Rng(1) });
}

describe('the folder of a member', () => {
  test.each(['/m1', '/srv/keel/m1', '/a/b/c/d'])('%s survives a power cut with every folder above it', (dataDir) => {
    const d = disk();
    makeMemberFolder(d, dataDir);
    d.crash('none');
    expect(d.isDirectory(`${dataDir}/member`)).toBe(true);
  });

  test('is synced by the next start if a crash came between mkdir and fsync', () => {
    const d = disk();
    d.mkdirp('/m1/member');
    makeMemberFolder(d, '/m1');
    d.crash('none');
    expect(d.isDirectory('/m1/member')).toBe(true);
  });
});
