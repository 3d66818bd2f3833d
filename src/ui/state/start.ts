import { owner, startWithMembers } from '../api/call.js';
import { followKeys } from './keys.js';
import { resumeLogin } from './login.js';
import { followMembers } from './members.js';
import { address } from './place.js';
import { followRoundTrips } from './round-trips.js';

export function start(): void {
  // `keel ui` names the members here. A member that sends the page leaves it empty.
  startWithMembers((document.querySelector<HTMLMetaElement>('meta[name=members]')?.content ?? '').split(' '));
  resumeLogin();
  address.follow();
  owner.subscribe((name) => name !== null && address.claim());
  followMembers();
  followRoundTrips();
  followKeys();
}
