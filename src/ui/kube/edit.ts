import { computed, signal } from '@preact/signals';

export interface Edit {
  /** The YAML when the edit began. */
  readonly before: string;
  readonly text: string;
}

/** The edit of the open object. It ends when the page leaves that object, so it outlasts a token that expires. */
export const edit = signal<Edit | null>(null);

export const isEdited = computed(() => edit.value !== null && edit.value.text !== edit.value.before);

/** Leaves out the fields of `metadata` whose names match. The server prints these fields with an indentation of two. */
export function withoutMetadata(yaml: string, names: RegExp): string {
  return yaml.replace(/^metadata:\n(?: .*\n|\n)*/m, (metadata) =>
    metadata.replace(/^ {2}(\w+):.*\n(?: {2}[ -].*\n)*/gm, (field, name: string) => (names.test(name) ? '' : field)),
  );
}
