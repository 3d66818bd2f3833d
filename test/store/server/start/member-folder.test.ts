import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { SimDisk } from '../../../../src/sim/disk.js';
import { makeMemberFolder, refuseForeignFolder } from '../../../../src/store/server/start/member-folder.js';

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

  test('is refused if it holds an etcd database, and nothing is created in it', () => {
    const d = disk();
    d.mkdirp('/m1/member/snap');
    d.open('/m1/member/snap/db', { create: true }).writeSync(0, Buffer.from('x'));
    expect(() => refuseForeignFolder(d, '/m1')).toThrow(/holds a database of etcd.*keelutl snapshot restore/);
    expect(d.list('/m1/member')).toEqual(['snap']);
  });

  test('is accepted if an etcd, started there by mistake, left a database in it', () => {
    const d = disk();
    d.mkdirp('/m1/member/snap');
    d.open('/m1/member/snap/db', { create: true });
    // Create only the mark: the store may be set aside for a repair.
    d.open('/m1/member/wal.synced', { create: true });
    expect(() => refuseForeignFolder(d, '/m1')).not.toThrow();
  });
});
