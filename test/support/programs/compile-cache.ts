/** Add this to the environment of a program that does not inherit ours. scripts/test.mjs chooses the folder, or none. */
export const COMPILE_CACHE = { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE };
