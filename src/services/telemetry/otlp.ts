// Reads the gauges and sums of OpenTelemetry's MetricsData, which is a Protocol Buffers message. Clients send no other
// kind. Pure.
//
// It walks the fields instead of building the message, so that memory does not grow with what a client sends.
import type * as Wire from '@bufbuild/protobuf/wire'
import { requireLibrary } from '../../base/lib/libraries.ts'

export class CorruptMetricsError extends Error {}

export interface Point {
  readonly name: string
  /** They have the form `key=value`, sorted and separated by commas. */
  readonly attributes: string
  readonly value: number
  /** The value is what was added since the last push. */
  readonly isDelta: boolean
}

/** These are the numbers of the fields that are read. */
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

const decoder = new TextDecoder()
const EMPTY = new Uint8Array(0)
let wire: typeof Wire | undefined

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
  const double = field(point, AS_DOUBLE)
  const int = field(point, AS_INT)
  if (double.length === 8) return readerOf(double).double()
  return int.length === 8 ? Number(readerOf(int).sfixed64()) : Number.NaN
}

/** Returns the first such field. A missing one is empty. */
function field(message: Uint8Array, number: number): Uint8Array {
  return fields(message, number).next().value ?? EMPTY
}

/** Yields the bytes of each field with this number. */
function* fields(message: Uint8Array, number: number): Generator<Uint8Array, undefined> {
  const reader = readerOf(message)
  try {
    while (reader.pos < reader.len) {
      const [found, type] = reader.tag()
      const bytes = type === wire!.WireType.LengthDelimited ? reader.bytes() : reader.skip(type, found)
      if (found === number) yield bytes
    }
  } catch (cause) {
    throw new CorruptMetricsError((cause as Error).message, { cause })
  }
}

function readerOf(bytes: Uint8Array): Wire.BinaryReader {
  wire ??= requireLibrary<typeof Wire>('@bufbuild/protobuf/wire')
  return new wire.BinaryReader(bytes)
}
