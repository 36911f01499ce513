/** Replaces a method or a getter, and returns a function that undoes it. */
export function replaceMethod<Name extends string>(
  prototype: object,
  name: Name,
  make: (original: never) => unknown,
): () => void {
  const original = Object.getOwnPropertyDescriptor(prototype, name)
  if (original === undefined) throw new TypeError(`${prototype.constructor.name} has no ${name} to replace`)
  const changed =
    'get' in original && original.get ? { get: make(original.get as never) } : { value: make(original.value as never) }
  Object.defineProperty(prototype, name, { ...changed, configurable: true } as PropertyDescriptor)
  return () => void Object.defineProperty(prototype, name, original)
}

// biome-ignore lint/suspicious/noExplicitAny: a bug reaches into whatever its method is given
type Any = any

/** Wraps a method. `bug` gets the original, bound to its object, then the object and the arguments. */
export const around = (prototype: object, name: string, bug: (original: Any, self: Any, ...given: Any[]) => unknown) =>
  replaceMethod(
    prototype,
    name,
    (original: Any) =>
      function (this: unknown, ...given: unknown[]) {
        return bug(original.bind(this), this, ...given)
      },
  )

export const together =
  (...removals: (() => void)[]) =>
  () => {
    for (const remove of removals) remove()
  }
