/** Environment of a program that runs npm. It may need the machine's own CAs, which scripts/test.mjs has put aside. */
export const NPM_ENV = {
  ...process.env,
  NODE_EXTRA_CA_CERTS: process.env.KEEL_TEST_NPM_CA_CERTS ?? process.env.NODE_EXTRA_CA_CERTS,
};
