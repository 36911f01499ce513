// Every message in every version: round trips, and malformed bytes.

import { expect, test } from 'vitest'
import { DecodeError } from '../../../src/base/wire/errors.ts'
import { Random } from '../../kit/random.ts'
import { type Codec, loadCodecs, versionsOf } from './support/messages.ts'

const codecs = await loadCodecs()
const named = codecs.map((codec) => [codec.message.name, codec] as const)

/** Calls `visit` for each version and for the seeds 1 to `seeds`. */
function each(codec: Codec, seeds: number, visit: (version: number, random: Random, where: string) => void): void {
  for (const version of versionsOf(codec.message))
    for (let seed = 1; seed <= seeds; seed++) visit(version, new Random(seed), `v${version}, seed ${seed}`)
}

test.each(named)('%s round-trips', (_name, codec) => {
  each(codec, 12, (version, random, where) => {
    const value = codec.randomValue(version, random)
    expect(codec.decode(version, codec.encode(version, value)), where).toEqual(codec.complete(version, value))
  })
})

test.each(named)('%s round-trips with its defaults', (_name, codec) => {
  each(codec, 1, (version, _random, where) => {
    const value = codec.complete(version, {})
    expect(codec.decode(version, codec.encode(version, value)), where).toEqual(value)
  })
})

test.each(named)('%s truncated anywhere is a DecodeError', (_name, codec) => {
  each(codec, 2, (version, random, where) => {
    const bytes = codec.encode(version, codec.randomValue(version, random))
    for (let length = 0; length < bytes.length; length++) {
      const failure = failureOf(() => codec.decode(version, bytes.subarray(0, length)))
      if (!(failure instanceof DecodeError)) expect.fail(`${where}: ${length} bytes gave ${failure}`)
    }
  })
})

test.each(named)('%s with corrupt bytes is a value or a DecodeError', (_name, codec) => {
  each(codec, 100, (version, random, where) => {
    const bytes = codec.encode(version, codec.randomValue(version, random))
    if (bytes.length === 0) return
    for (let i = 0; i <= random.below(4); i++) {
      bytes[random.below(bytes.length)] = random.oneOf([0, 1, 0x7f, 0x80, 0xfe, 0xff, random.below(256)])
    }
    const failure = failureOf(() => codec.decode(version, bytes))
    const leftOver = failure instanceof Error && /^\d+ bytes left$/.test(failure.message)
    if (failure && !leftOver && !(failure instanceof DecodeError)) expect.fail(`${where} gave ${failure}`)
  })
})

test.each(named)('%s of nothing but high bits, or low ones, is a value or a DecodeError', (_name, codec) => {
  each(codec, 1, (version, _random, where) => {
    for (const byte of [0xff, 0x7f, 0x80, 0x01, 0x00]) {
      const failure = failureOf(() => codec.decode(version, new Uint8Array(4096).fill(byte)))
      const leftOver = failure instanceof Error && /^\d+ bytes left$/.test(failure.message)
      if (failure && !leftOver && !(failure instanceof DecodeError)) expect.fail(`${where} gave ${failure}`)
    }
  })
})

test.each(named)('%s is rejected if its arrays and strings exceed the budget', (_name, codec) => {
  each(codec, 12, (version, random, where) => {
    const bytes = codec.encode(version, codec.randomValue(version, random))
    const failure = failureOf(() => codec.decode(version, bytes, 0))
    if (failure) expect((failure as DecodeError).reason, where).toBe('over budget')
  })
})

test.each(named)('%s skips an unknown tagged field', (_name, codec) => {
  each(codec, 1, (version, _random, where) => {
    const { flexible } = codec.message
    if (!flexible || version < flexible.from) return
    const value = codec.complete(version, {})
    const bytes = codec.encode(version, value)
    // A tagged struct is written even if it is null, as its tag, a size of 1 and a 0.
    const known = codec.message.fields.flatMap(({ tag, struct, nullable, array }) =>
      tag !== undefined && struct && nullable && !array ? [tag, 1, 0] : [],
    )
    const untagged = bytes.subarray(0, -1 - known.length)
    expect([...bytes.subarray(untagged.length)], where).toEqual([known.length / 3, ...known])
    const tagged = new Uint8Array([...untagged, known.length / 3 + 2, ...known, 98, 0, 99, 3, 1, 2, 3])
    expect(codec.decode(version, tagged), where).toEqual(value)
    const cut = new Uint8Array([...untagged, 1, 99, 4, 1, 2, 3])
    expect(
      failureOf(() => codec.decode(version, cut)),
      where,
    ).toBeInstanceOf(DecodeError)
  })
})

test('null topics mean all from v1 on, and are an error before', () => {
  const metadata = codecs.find(({ message }) => message.name === 'MetadataRequest')!
  const bytes = Uint8Array.of(0xff, 0xff, 0xff, 0xff)
  expect((failureOf(() => metadata.decode(0, bytes)) as DecodeError).reason).toBe('null not allowed')
  expect(metadata.decode(1, bytes)).toMatchObject({ topics: null })
})

function failureOf(decode: () => unknown): unknown {
  // Stack traces would take most of this file's time.
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  try {
    decode()
    return undefined
  } catch (error) {
    return error
  } finally {
    Error.stackTraceLimit = stackTraceLimit
  }
}
