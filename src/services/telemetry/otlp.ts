// Reads the gauges and sums of OpenTelemetry's MetricsData, which is a Protocol Buffers message. Clients send no other
// kind. Pure.

export class CorruptMetricsError extends Error {}

export interface Point {
  readonly name: string
  /** They have the form `key=value`, sorted and separated by commas. */
  readonly attributes: string
  readonly value: number
  /** The value is what was added since the last push. */
  readonly isDelta: boolean
}

/** These are the wire types, and the numbers of the fields that are read. */
const VARINT = 0
const FIXED_64 = 1
const SIZED = 2
const FIXED_32 = 5
const RESOURCE_METRICS = 1
const SCOPE_METRICS = 2
const METRICS = 2
const NAME = 1
const GAUGE = 5
const SUM = 7
const POINTS = 1
const TEMPORALITY = 2
const AS_DOUBLE = 4
const AS_INT = 6
const ATTRIBUTES = 7
const KEY = 1
const VALUE = 2
const STRING_VALUE = 1
const DELTA = 1
const VARINT_BYTES_MAX = 10

const decoder = new TextDecoder()
const EMPTY = new Uint8Array(0)

/** Throws a `CorruptMetricsError`. */
export function* pointsIn(data: Uint8Array): Generator<Point> {
  for (const resource of fields(data, RESOURCE_METRICS))
    for (const scope of fields(resource, SCOPE_METRICS))
      for (const metric of fields(scope, METRICS)) yield* pointsOf(metric)
}

function* pointsOf(metric: Uint8Array): Generator<Point> {
  const name = decoder.decode(field(metric, NAME))
  const sum = field(metric, SUM)
  const isDelta = field(sum, TEMPORALITY)[0] === DELTA
  for (const point of fields(sum.length > 0 ? sum : field(metric, GAUGE), POINTS)) {
    const pairs = Array.from(
      fields(point, ATTRIBUTES),
      (pair) => `${decoder.decode(field(pair, KEY))}=${decoder.decode(field(field(pair, VALUE), STRING_VALUE))}`,
    )
    yield { name, attributes: pairs.sort().join(), value: numberOf(point), isDelta }
  }
}

function numberOf(point: Uint8Array): number {
  const viewOf = ({ buffer, byteOffset }: Uint8Array) => new DataView(buffer, byteOffset, 8)
  const double = field(point, AS_DOUBLE)
  const int = field(point, AS_INT)
  if (double.length === 8) return viewOf(double).getFloat64(0, true)
  return int.length === 8 ? Number(viewOf(int).getBigInt64(0, true)) : Number.NaN
}

/** Returns the first such field. A missing one is empty. */
function field(message: Uint8Array, number: number): Uint8Array {
  return fields(message, number).next().value ?? EMPTY
}

/** Yields the bytes of each field with this number. */
function* fields(message: Uint8Array, number: number): Generator<Uint8Array, undefined> {
  let at = 0
  const varint = () => {
    for (let value = 0, count = 0; count < VARINT_BYTES_MAX && at < message.length; count++) {
      const byte = message[at++]!
      value += (byte & 0x7f) * 128 ** count
      if (byte < 0x80) return value
    }
    throw new CorruptMetricsError('a number does not end')
  }
  while (at < message.length) {
    const tag = varint()
    const type = tag % 8
    const length = type === SIZED ? varint() : type === FIXED_64 ? 8 : type === FIXED_32 ? 4 : 0
    const from = at
    if (type === VARINT) varint()
    else if (type !== SIZED && length === 0) throw new CorruptMetricsError('a field has an unknown type')
    at += length
    if (at > message.length) throw new CorruptMetricsError('a field is longer than its message')
    if (Math.floor(tag / 8) === number) yield message.subarray(from, at)
  }
}
