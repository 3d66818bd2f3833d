/**
 * Works on every item, also after others have failed.
 * @param workers most items at a time
 * @throws the first failure, once all items have had their attempt
 */
export async function attemptAll<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
  workers = items.length,
): Promise<void> {
  const left = items.values();
  const failures: unknown[] = [];
  const worker = async (): Promise<void> => {
    for (const item of left) await work(item).catch((error) => failures.push(error));
  };
  await Promise.all(Array.from({ length: workers }, worker));
  if (failures.length > 0) throw failures[0];
}
