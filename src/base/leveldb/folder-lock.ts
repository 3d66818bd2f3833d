import { mkdirSync } from 'node:fs';
import { ClassicLevel } from 'classic-level';

/**
 * Takes a lock that ends with the process. Node has no file locks, so it is that of an empty LevelDB in `dir`.
 * @returns the function that releases it; null if it is taken
 */
export async function lockFolder(dir: string): Promise<(() => Promise<void>) | null> {
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const db = new ClassicLevel(dir);
  try {
    await db.open();
    return () => db.close();
  } catch (err) {
    const cause = (err as Error).cause as NodeJS.ErrnoException | undefined;
    if (cause?.code === 'LEVEL_LOCKED') return null;
    throw new Error(`cannot lock ${dir}, which holds no data and may be deleted: ${(cause ?? (err as Error)).message}`);
  }
}
