/**
 * Checks the URL of a destination of backups.
 * @returns what is wrong with it, or null. The text never repeats the URL, which may have a password in it
 */
export function backupUrlError(text: string): string | null {
  const [, scheme, host = '', path = ''] = /^([a-z0-9]+):\/\/([^/]*)(.*)$/s.exec(text) ?? [];
  if (scheme !== 'file' && scheme !== 's3') return 'must be file:///DIR or s3://BUCKET/PREFIX';
  if (scheme === 's3' && (/[@:?#]/.test(host) || /[?#]/.test(path))) {
    return 'must be s3://BUCKET/PREFIX and no more: credentials, region and endpoint come from the AWS variables and files';
  }
  if (scheme === 's3') return host === '' ? 'names no bucket: write s3://BUCKET/PREFIX' : null;
  if (host !== '' || path === '') return 'must have three slashes and an absolute path: file:///DIR';
  return /[?#\0]|%(?![0-9a-f]{2})|%2f|%00/i.test(path) ? 'must write ?, # and % in its path as %3F, %23 and %25' : null;
}
