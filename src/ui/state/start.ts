import { followChanges } from './changes.js';
import { followMembers } from './members.js';
import { address } from './place.js';
import { followRoundTrips } from './round-trips.js';
import { followSearch, followSelection } from './tree.js';

export function start(): void {
  address.follow();
  followMembers();
  followRoundTrips();
  followSearch();
  followSelection();
  followChanges();
}
