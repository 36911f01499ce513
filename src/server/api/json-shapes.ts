// Checks the JSON of private tagged fields against an example, before anything uses it.

const JSON_BYTES_MAX = 8 << 20

/** Returns undefined for anything but JSON of a sane size. */
export function parsedJson(bytes: Uint8Array): unknown {
  try {
    return bytes.length > JSON_BYTES_MAX ? undefined : JSON.parse(Buffer.from(bytes).toString())
  } catch {
    return undefined
  }
}

/** Whether the value has the members and types of the example, and no others. The `optional` members may be missing. */
export function isLike<Value>(value: unknown, example: Value, optional: readonly string[] = []): value is Value {
  if (Array.isArray(example)) return Array.isArray(value) && value.every((item) => isLike(item, example[0], optional))
  if (typeof example === 'number') return Number.isInteger(value)
  if (typeof example !== 'object') return typeof value === typeof example
  if (typeof value !== 'object' || value === null) return false

  const members = Object.entries(example!).filter(([key]) => !optional.includes(key) || Object.hasOwn(value, key))
  return (
    Object.keys(value).length === members.length &&
    members.every(([key, each]) => isLike(Reflect.get(value, key), each, optional))
  )
}

/** Serves a call of the form `{ method, argument }`. The response is empty if `handlers` lacks the method. */
export async function serveJsonCall<Handler extends { readonly call: { readonly method: string } }>(
  bytes: Uint8Array,
  handlers: readonly Handler[],
  serve: (handler: Handler, argument: unknown) => Promise<object>,
): Promise<Uint8Array> {
  const { method, argument } = (parsedJson(bytes) ?? {}) as { method?: unknown; argument?: unknown }
  const handler = handlers.find(({ call }) => call.method === method)
  return Buffer.from(JSON.stringify(handler === undefined ? {} : await serve(handler, argument)))
}
