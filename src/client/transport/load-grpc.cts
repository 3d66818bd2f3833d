/**
 * Loads grpc-js at the first connection. In CommonJS that is synchronous, and bundlers see the package.
 * @param requireBuiltin lent as the global `require` in a bundle: an ES module of esbuild has no other way to Node's modules
 */
module.exports = (requireBuiltin: (id: string) => unknown): unknown => {
  const lends = typeof module.require !== 'function' && !('require' in globalThis);
  if (lends) Object.assign(globalThis, { require: requireBuiltin });
  try {
    return require('@grpc/grpc-js');
  } finally {
    if (lends) Reflect.deleteProperty(globalThis, 'require');
  }
};
