export { ConfChange, ConfChangeType, Entry, EntryType } from '../../base/wire/index.js';
