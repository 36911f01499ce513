// The shapes of the values, described once, so that every format has the same fields and the same data.

/** Returns an integer in [0, bound). */
export type Below = (bound: number) => number
export type RecordType = { kind: 'record'; name: string; fields: Record<string, Type> }
export type Type =
  | RecordType
  | { kind: 'string'; make: (below: Below) => string; pattern?: string }
  | { kind: 'int' | 'long' | 'double'; least: number; span: number }
  | { kind: 'boolean' | 'timestamp' }
  | { kind: 'enum'; name: string; symbols: string[] }
  | { kind: 'optional'; of: Type }
  | { kind: 'list' | 'map'; of: Type; least: number; span: number }

const ASCII_WORDS = 'kettle copper small linen delivery window blue garden paper second lamp oak north river'.split(' ')
const OTHER_WORDS = ['Köln', 'crème', 'Łódź', '東京', 'чайник', '🙂']

/** One text in five has a word beyond ASCII, so that both paths of a string's codec run. */
function text(wordCount: number): Type {
  const make = (below: Below) => {
    const words = Array.from({ length: wordCount }, () => ASCII_WORDS[below(ASCII_WORDS.length)])
    if (below(5) === 0) words[below(wordCount)] = OTHER_WORDS[below(OTHER_WORDS.length)]
    return words.join(' ')
  }
  return { kind: 'string', make }
}

const record = (name: string, fields: Record<string, Type>): RecordType => ({ kind: 'record', name, fields })
const int = (least: number, span: number): Type => ({ kind: 'int', least, span })
const optional = (of: Type): Type => ({ kind: 'optional', of })
const long: Type = { kind: 'long', least: 1, span: 2 ** 40 }
const price: Type = { kind: 'double', least: 0, span: 500 }
const boolean: Type = { kind: 'boolean' }
const timestamp: Type = { kind: 'timestamp' }
const status: Type = { kind: 'enum', name: 'Status', symbols: ['NEW', 'PAID', 'PACKED', 'SHIPPED', 'RETURNED'] }
const labels: Type = { kind: 'map', of: text(1), least: 2, span: 3 }
const sku: Type = { kind: 'string', make: (below) => `SKU-${100_000 + below(900_000)}`, pattern: '^[A-Z]{3}-[0-9]{6}$' }
const email: Type = {
  kind: 'string',
  make: (below) => `user${below(100_000)}@shop.example`,
  pattern: '^[a-z0-9.]+@[a-z0-9.]+$',
}
const customer = record('Customer', { name: text(2), email, vip: boolean })
const MIXED = [text(4), int(0, 100_000), text(12), price, text(30), long, boolean]

/** Every shape has the field `serial`, which is the one that consumers read. */
const value = (fields: Record<string, Type>) => record('Value', { serial: int(1, 1_000_000), ...fields })

export const SHAPES = {
  'small-flat': value({
    account: long,
    sku,
    title: text(5),
    city: text(2),
    quantity: int(1, 20),
    price,
    gift: boolean,
  }),
  'small-nested': value({
    customer,
    tags: { kind: 'list', of: text(1), least: 2, span: 3 },
    labels,
    status,
    note: optional(text(4)),
    placed: timestamp,
  }),
  'large-flat': value({
    sku,
    email,
    status,
    ...Object.fromEntries(Array.from({ length: 56 }, (_, i) => [`field${i}`, MIXED[i % MIXED.length]!])),
  }),
  'large-nested': value({
    customer,
    address: record('Address', { street: text(3), city: text(1), floor: optional(int(1, 12)) }),
    status,
    placed: timestamp,
    labels,
    items: {
      kind: 'list',
      of: record('Item', {
        product: record('Product', { sku, title: text(3) }),
        quantity: int(1, 20),
        cost: record('Cost', { amount: price, tax: int(0, 25) }),
        note: optional(text(2)),
      }),
      least: 90,
      span: 21,
    },
  }),
}

export type Shape = keyof typeof SHAPES
