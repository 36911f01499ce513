/** Replaces a method or a getter, and returns a function that undoes it. */
export function replaceMethod<Name extends string>(
  prototype: object,
  name: Name,
  make: (original: never) => unknown,
): () => void {
  const original = Object.getOwnPropertyDescriptor(prototype, name)!
  const changed =
    'get' in original && original.get ? { get: make(original.get as never) } : { value: make(original.value as never) }
  Object.defineProperty(prototype, name, { ...changed, configurable: true } as PropertyDescriptor)
  return () => void Object.defineProperty(prototype, name, original)
}
