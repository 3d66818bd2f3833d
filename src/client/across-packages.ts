/**
 * A program may load this code twice: as `keel/client`, and as the small package. So whatever passes from one copy to the
 * other is marked with a symbol of the global registry, and never by a module's own WeakMap or class.
 */

/** Makes `instanceof` accept the instances of the other copy's class too. Subclasses keep the usual rule. */
export function shareClass(shared: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`keel.${name}`);
  Object.defineProperty(shared.prototype, brand, { value: true });
  Object.defineProperty(shared, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      return this === shared ? brand in Object(value) : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}
