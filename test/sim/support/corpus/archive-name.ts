/** The archiver loads this module with `import()`, inside its first run. */
export async function nameOf(job: string): Promise<string> {
  return `${Buffer.from(await crypto.subtle.digest('SHA-1', Buffer.from(job))).toString('hex')}.gz`;
}
