/** Size of a majority of `n` voters. */
export function majority(n: number): number {
  return (n >> 1) + 1;
}
