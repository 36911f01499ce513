// Decodes and encodes the records of a JSON Schema, which are JSON in UTF-8. Only what is written is checked. Pure.
import { parseExactly } from '../../../base/lib/long-integers.ts'
import type { Decoder, Encoder } from '../codec/codecs.ts'
import { type Form, textOf } from '../codec/input.ts'
import { Mismatch } from '../codec/mismatch.ts'
import {
  hasRepeatedKey,
  type JsonObject,
  parsedBy,
  parseJson,
  printJson,
  withBigints,
  withoutBlanks,
  withoutEscapes,
} from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import type { Rules } from './rules.ts'
import { snapshot } from './snapshot.ts'
import { Validator } from './validate.ts'

const WHOLE = '$'

export function jsonDecoder(form: Form): Decoder {
  return (bytes, at) => {
    const text = textOf(bytes, at, bytes.length, true)
    if (form === 'value') return parsedBy(parseExactly, text)
    parsedBy(JSON.parse, text)
    return withoutEscapes(withoutBlanks(text))
  }
}

export function jsonEncoder(rules: Rules): Encoder {
  const validator = new Validator()
  const check = validator.checkOf(rules)
  return {
    writeValue(given, output) {
      const found = { hasLongInteger: false }
      try {
        let copy = (check.snapshot ?? snapshot)(check, given, 0, found)
        if (copy === undefined) copy = check.of(null, null) ?? null
        if (copy instanceof Mismatch) copy.refuse(WHOLE)
        output.utf8(found.hasLongInteger ? JSON.stringify(copy, withLongIntegers) : JSON.stringify(copy))
      } finally {
        validator.retries.clear()
      }
    },
    writeJson(json, output) {
      const value = parsedBy(parseExactly, json)
      const text = withoutBlanks(json)
      const hasRepeat = hasRepeatedKey(text, value)
      try {
        check.of(value, null)?.refuse(WHOLE)
      } finally {
        validator.retries.clear()
      }
      // The check has seen only the last value of a repeated key, so only that one is stored.
      const checked = hasRepeat ? printJson(parseJson(text)) : text
      if (!output.utf8(checked)) invalid('it has half of a surrogate pair')
    },
  }
}

/** So large a number gets an exponent, so that it does not come back as a bigint. */
function withLongIntegers(this: JsonObject, key: string, value: unknown): unknown {
  const isLong = typeof this[key] === 'number' && Math.abs(value as number) > Number.MAX_SAFE_INTEGER
  return isLong ? JSON.rawJSON((value as number).toExponential()) : withBigints.call(this, key, value)
}
