import { batch } from '@preact/signals';
import { mayLeave } from './unsaved.js';

/** A page's place as the part of its address behind `#`. */
export interface Addressed {
  hash(): string;
  enter(hash: string): void;
}

/** Keeps the place in the address, so that Back, a reload and a link lead to it. Every move asks before it drops an edit. */
export class Address {
  readonly #place: Addressed;
  #wasStep = false;

  constructor(place: Addressed) {
    this.#place = place;
  }

  follow(): void {
    this.#enter();
    addEventListener('hashchange', () => {
      if (location.hash === this.#place.hash()) return;
      if (mayLeave()) this.#enter();
      else history.pushState(null, '', this.#place.hash());
    });
  }

  /** @param isStep a key press while walking or typing: a run of these is one entry of the history */
  go(hash: string, isStep = false): void {
    if (hash === this.#place.hash() || !mayLeave()) return;
    history[isStep && this.#wasStep ? 'replaceState' : 'pushState'](null, '', hash);
    this.#enter();
    this.#wasStep = isStep;
  }

  #enter(): void {
    this.#wasStep = false;
    batch(() => this.#place.enter(location.hash));
    if (location.hash !== this.#place.hash()) history.replaceState(null, '', this.#place.hash());
  }
}
