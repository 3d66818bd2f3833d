import { afterAll, expect, it } from 'vitest';
import { BcryptThread } from '../../../../src/base/env/auth/bcrypt.js';

const thread = new BcryptThread();
afterAll(() => thread.close());

const hash = (password: string, cost: number): Promise<string> =>
  new Promise((done, fail) => thread.hash(password, cost, (err, text) => (err === null ? done(text) : fail(err))));
const same = (password: string, text: string): Promise<boolean> =>
  new Promise((done, fail) => thread.compare(password, text, (err, yes) => (err === null ? done(yes) : fail(err))));

it('bcrypt hashes begin with $2a$ and match their password', async () => {
  const text = await hash('höhe', 4);
  expect(text).toMatch(/^\$2a\$04\$[./A-Za-z0-9]{53}$/);
  expect(await same('höhe', text)).toBe(true);
  expect(await same('hohe', text)).toBe(false);
  expect(await same('', text)).toBe(false);
});

it('bcrypt accepts hashes of OpenBSD and etcd', async () => {
  // OpenBSD's test vectors, and a row of a real etcd's authUsers (Go writes $2a$).
  expect(await same('U*U', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW')).toBe(true);
  expect(await same('', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.7uG0VCzI2bS7j6ymqJi9CdcdxiRTWNy')).toBe(true);
});

it('bcrypt treats an invalid hash as a wrong password, and refuses passwords over 72 bytes', async () => {
  expect(await same('a', '')).toBe(false);
  expect(await same('a', 'no hash')).toBe(false);
  await expect(hash('x'.repeat(73), 4)).rejects.toThrow('bcrypt: password length exceeds 72 bytes');
});
