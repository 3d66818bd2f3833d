import { STATUS_CODES } from 'node:http';
import type { Entry } from './entry.js';

const ERRORS = Object.entries(STATUS_CODES).filter(([code]) => Number(code) >= 400);
const CODE = `(${ERRORS.map(([code]) => code).join('|')})`;
const REASON = `(${ERRORS.map(([, reason]) => reason).join('|')})`;
const FORMS = [
  `(HTTP )?(Error )?${CODE}: [a-z][a-z ,.'-]*`,
  `(error|error code|message|detail): (${CODE}|${REASON}|${CODE}:? ${REASON})`,
];
const HTTP_ERROR = new RegExp(`^(${FORMS.join('|')})$`, 'i');

/** Whether an entry reads like the body of a failed download, such as `404: Not Found` or `{"message": "Forbidden"}`. */
export function isHttpError({ key, value }: Entry): boolean {
  return value.length < 200 && HTTP_ERROR.test(`${key}: ${value}`);
}
