/**
 * Matches a member's or a cluster's id as etcdctl prints it: 64 random bits in hexadecimal, without leading zeros. One id in 65,536
 * has 12 digits or fewer. A shorter word counts only if it has a letter, so that sizes and hashes in decimal are left alone.
 */
export const HEX_ID = String.raw`\b(?:[0-9a-f]{11,16}|(?=\d*[a-f])[0-9a-f]{9,10})\b`;
