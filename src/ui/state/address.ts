import { batch } from '@preact/signals';
import { mayLeave } from './unsaved.js';

/** A page's place as the part of its address behind `#`. */
export interface Addressed {
  hash(): string;
  enter(hash: string): void;
  /** The user whose places these are; null if that is not known yet. Only that user is led back to them. */
  owner?(): string | null;
}

/** Keeps the place in the address, so that Back, a reload and a link lead to it. Every move asks before it drops an edit. */
export class Address {
  readonly #place: Addressed;
  #wasStep = false;

  constructor(place: Addressed) {
    this.#place = place;
  }

  follow(): void {
    // After a reload, the place waits for the login, which may be its owner's.
    this.#enter(this.#owner() !== null && this.#isForeign());
    addEventListener('hashchange', () => {
      if (location.hash === this.#place.hash()) return;
      if (mayLeave()) this.#enter();
      else history.pushState(this.#owner(), '', this.#place.hash());
    });
  }

  /** @param isStep a key press while walking or typing: a run of these is one entry of the history */
  go(hash: string, isStep = false): void {
    if (hash === this.#place.hash() || !mayLeave()) return;
    history[isStep && this.#wasStep ? 'replaceState' : 'pushState'](this.#owner(), '', hash);
    this.#enter();
    this.#wasStep = isStep;
  }

  /** Marks the present entry of the history as the owner's, once the owner is known. */
  claim(): void {
    this.#enter();
  }

  #owner(): string | null {
    return this.#place.owner?.() ?? null;
  }

  /** The state of an entry of the history is the name of its owner. A link that was opened or typed has none. */
  #isForeign(): boolean {
    return history.state !== null && history.state !== this.#owner();
  }

  #enter(isForeign = this.#isForeign()): void {
    this.#wasStep = false;
    batch(() => this.#place.enter(isForeign ? '' : location.hash));
    const [owner, hash] = [this.#owner() ?? history.state, this.#place.hash()];
    if (location.hash !== hash || history.state !== owner) history.replaceState(owner, '', hash);
  }
}
