import type { Undo } from '../kinds/kind.js';

/** Side effects of a write beside its object, to be undone if the write fails. */
export class UndoList {
  #undos: Undo[] = [];

  readonly add = (undo: Undo | undefined): void => {
    if (undo !== undefined) this.#undos.push(undo);
  };

  /** Drops the undos after a successful write. */
  keep(): void {
    this.#undos = [];
  }

  /** Undoes in reverse order. A failed undo does not stop the others; controllers repair what it leaves. */
  async run(): Promise<void> {
    for (const undo of this.#undos.splice(0).reverse()) {
      try {
        await undo();
      } catch {
        // The client gets the error of the write, not that of the undo.
      }
    }
  }
}
