import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../../../support/programs/binaries.js';

const outdent = (text: string, indent: string): string => text.replace(new RegExp(`^${indent}`, 'gm'), '');

/** The text below one heading of the manual, from which the suite takes its commands. */
export class Section {
  readonly #name: string;
  readonly #text: string;

  constructor(page: string, heading: string) {
    this.#name = `"${heading}" in docs/${page}`;
    const sections = readFileSync(join(REPO_ROOT, 'docs', page), 'utf8').split(/^## /m);
    const text = sections.find((section) => section.startsWith(`${heading}\n`));
    assert(text !== undefined, `there is no section ${this.#name}`);
    this.#text = text;
  }

  /** The fenced blocks, also those within lists. */
  get blocks(): string[] {
    const fences = [...this.#text.matchAll(/^( *)```\w+\n(.*?)\n\1```$/gms)];
    assert(fences.length > 0, `${this.#name} has no commands`);
    return fences.map(([, indent, text]) => outdent(text!, indent!));
  }

  /** The blocks that begin with this label in a comment, and the commands of list items with this label, in their order. */
  labelled(label: string): string[] {
    const fenceOrItem = new RegExp(`^( *)\`{3}\\w+\n( *# .*${label}[^]*?)\n\\1\`{3}$|^ *- ${label}: \`(.*)\`$`, 'gm');
    return [...this.#text.matchAll(fenceOrItem)].map(([, indent, block, item]) => item ?? outdent(block!, indent!));
  }

  /** Returns a command or an address that a sentence gives. @throws if the section no longer has it */
  inline(code: string): string {
    assert(this.#text.includes(`\`${code}\``), `${this.#name} does not say \`${code}\``);
    return code;
  }
}

/** Puts the text of the runbook's file of functions in place of the line that loads it, so that a test can adapt its paths and names. */
function withFunctions(block: string): string {
  return block.replace(/^\. \S*(deploy\/runbook\/\S+)$/m, (_, path) => readFileSync(join(REPO_ROOT, path), 'utf8'));
}

/** The commands of one procedure in the runbook, after its functions. Settings are written to `restore.yaml`, as it says. */
export function runbookCommands(heading: string, label: 'Machines' | 'Helm'): string[] {
  return ['Before you begin', heading]
    .flatMap((title) => new Section('store/runbook.md', title).labelled(label))
    .map(withFunctions)
    .map((block) => (/^restore(-from)?:/m.test(block) ? `cat >restore.yaml <<'END'\n${block}\nEND` : block));
}
