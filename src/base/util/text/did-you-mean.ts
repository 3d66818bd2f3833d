/** Names that a mistyped one may stand for: two letters away at most, or longer by an ending. */
export function similarNames(word: string, names: Iterable<string>): string[] {
  const typed = word.toLowerCase();
  const isNear = (name: string): boolean => distance(typed, name) <= 2 || name.startsWith(typed);
  return [...names].filter((name) => isNear(name.toLowerCase())).sort();
}

/** The likeliest of them; of a short word fewer letters may be wrong. */
export function nearest(word: string, names: Iterable<string>): string[] {
  const near = similarNames(word, names);
  const far = (name: string): number => Math.min(3, distance(word.toLowerCase(), name.toLowerCase()));
  const least = Math.min(...near.map(far));
  return near.filter((name) => far(name) === least && (least === 3 || least <= word.length / 3));
}

/** A line to go below a message; '' where no name is near. */
export function didYouMean(word: string, names: Iterable<string>): string {
  const meant = nearest(word, names);
  return meant.length === 0 ? '' : `\nDid you mean ${meant.join(', ')}?`;
}

/** Levenshtein's distance. */
function distance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const swap = row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(swap, row[j]! + 1, next[j - 1]! + 1));
    }
    row = next;
  }
  return row[b.length]!;
}
