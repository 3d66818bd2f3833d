import type { ComponentStatus } from '../../../api/api-types.js';
import { NAME, text } from '../columns.js';
import { defineKind } from '../define.js';

const WORDS: Readonly<Record<string, string>> = { True: 'Healthy', False: 'Unhealthy' };

const healthOf = ({ conditions = [] }: ComponentStatus) => conditions.find((c) => c.type === 'Healthy');

export const componentStatusKind = defineKind<ComponentStatus>({
  kind: 'ComponentStatus',
  shortNames: ['cs'],
  namespaced: false,
  verbs: ['get', 'list'],
  columns: [
    NAME,
    text('Status', 'Healthy or not.', (object) => WORDS[healthOf(object)?.status ?? ''] ?? 'Unknown'),
    text('Message', 'What it says.', (object) => healthOf(object)?.message ?? ''),
    text('Error', 'What is wrong.', (object) => healthOf(object)?.error ?? ''),
  ],
});
