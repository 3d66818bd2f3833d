/** Whether a text is standard base64 with padding. A pattern that repeats groups of four overflows the stack on a long one. */
export function isBase64(text: string): boolean {
  return text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text);
}
