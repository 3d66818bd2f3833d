// `npm run generate` writes this file from package.json.

/** Version of Keel. */
export const KEEL_VERSION: string = '0.13.0';
