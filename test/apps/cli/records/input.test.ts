// How `produce` parses its input: as lines, and as JSON records.
import { describe, expect, test } from 'vitest'
import { JsonReader } from '../../../../src/apps/cli/records/json-reader.ts'
import { Lines, type ReadLine } from '../../../../src/apps/cli/records/lines.ts'
import { recordFromJson } from '../../../../src/apps/cli/records/record-json.ts'
import { ByteSource } from '../../../../src/base/lib/byte-source.ts'
import { seededFractions } from '../../../kit/random.ts'

function linesIn(lines: Lines, reads: readonly Buffer[]): Buffer[] {
  const found: Buffer[] = []
  const onLine: ReadLine<void> = (source, from, end) => found.push(source.range(from, end - from))
  for (const bytes of reads) lines.take(bytes, onLine)
  lines.end(onLine)
  return found
}

/** The line lies between bytes that would go on with it. */
function read(line: string) {
  const source = ByteSource.ofText(`{${line}"}`)
  return recordFromJson(source, 1, source.length - 2)
}

describe('lines', () => {
  const linesOf = (input: string | Buffer, isRaw = false) => {
    const bytes = typeof input === 'string' ? Buffer.from(input, 'latin1') : input
    return linesIn(new Lines(isRaw), [bytes]).map((line) => line.toString('latin1'))
  }

  test.each([
    ['\x08\x01\r\n', ['\x08\x01']],
    ['\xef\xbb\xbf a \r\n\r\ncaf\xc3\xa9\r\nb\rc\r', [' a ', '', 'caf\xc3\xa9', 'b\rc']],
    ['\xef\xbb\xbf', []],
  ])('%j has the lines %j', (input, lines) => expect(linesOf(input)).toEqual(lines))

  test.each(['\ufeffa\n', 'a\nb\n', '\nb\n', 'цена 5 €\r\n', 'no line feed'])('%j in UTF-16 is rejected', (text) => {
    const bytes = Buffer.from(text, 'utf16le')
    expect(() => linesOf(bytes)).toThrow('line 1 is not UTF-8, but has zero bytes as in UTF-16')
    expect(() => linesOf(bytes.swap16())).toThrow('line 1 is not UTF-8, but has zero bytes as in UTF-16')
  })

  test('other text that line feeds cannot split is rejected', () => {
    expect(() => linesOf('a\rb\r')).toThrow('the lines end with CR alone')
    expect(() => linesOf('\xff\xfe\0\0a\0\0\0\n\0\0\0')).toThrow('line 1 is not UTF-8')
  })

  test.each(['a\ncaf\xe9\n', 'a\n\x08\x00'])('%j needs --raw', (input) => {
    expect(() => linesOf(input)).toThrow(/^line 2 is not UTF-8.*add --raw/)
    expect(linesOf(input, true)).toHaveLength(2)
  })

  test('a character may lie across two reads', () => {
    const reads = [...Buffer.from('\ufeffé€\r\n')].map((byte) => Buffer.of(byte))
    expect(linesIn(new Lines(false), reads).join()).toBe('é€')
  })

  test('raw lines keep every byte', () => {
    for (const line of ['\xef\xbb\xbfa\r', '\xff\xfea\0', 'a\rb'])
      expect(linesOf(`${line}\n${line}`, true)).toEqual([line, line])
  })
})

describe('JSON', () => {
  test.each([
    '{"id":12345678901234567890, "id":1.10,"2":-0,"1":1E400}',
    '[ "\\u00e9", "\\ud800", "é" ]',
    '9007199254740993',
    'false',
    '{"base64":"QQ==","name":"a file"}',
    '{"name":"a file","base64":"QQ=="}',
    '{"file":{"base64":"QQ=="}}',
  ])('the value %s is stored as it was written', (json) => {
    const { key, value } = read(`{"key": ${json} ,"value":${json}}`)!
    expect([`${key}`, `${value}`]).toEqual([json, json])
  })

  test('text and base64 give their bytes', () => {
    const record = read('\ufeff {"key":{"base64":"/w"},"value":"é\\ud83d\\ude00\\n","headers":[{"key":"a"}]}\t')
    expect(record).toMatchObject({
      key: Buffer.of(0xff),
      value: Buffer.from('é😀\n'),
      headers: [{ key: 'a', value: null }],
    })
  })

  test('a string has the text that JSON.parse gives it', () => {
    const random = seededFractions(1)
    const pieces = ['a', 'abcde', 'é', '\\"', '\\\\', '\\/', '\\b', '\\n', '\\u0000', '\\u20AC', '\\ud83d\\ude00', 'u']
    for (let count = 0; count < 500; count++) {
      const json = `"${Array.from({ length: count % 20 }, () => pieces[Math.floor(random() * pieces.length)]).join('')}"`
      const { key, value } = read(`{"k\\u0065y":${json},"value":${json}}`)!
      expect([`${key}`, `${value}`]).toEqual([JSON.parse(json), JSON.parse(json)])
    }
  })

  test('a blank line is skipped', () => expect(['', ' \t\r'].map(read)).toEqual([null, null]))

  test.each([
    ['{"value":"a","value":"b"}', "a record has 'value' twice"],
    ['{"Value":"a"}', "'Value' is not a field of a record"],
    ['{"value":"a","headers":[{"key":"a","vlaue":"b"}]}', "'vlaue' is not a field of a header"],
    ['{"value":"a","headers":[{"key":{"base64":"/w=="}}]}', "a header's 'key' is not a string"],
    ['{"value":"\\ud800"}', 'half of a surrogate pair'],
    ['{"value":{"base64":"QUJDR"}}', 'is truncated'],
    ['{"value":{"base64":"QU JD"}}', 'not valid base64'],
    ['{"value":"a","timestamp":9007199254740993}', "'timestamp' is not a number"],
    ['{"value":"a","partition":"1"}', "'partition' is not a partition number"],
    ['{"value":"a"}{"value":"b"}', 'the end of the line is expected at byte 14'],
    ['{"value":"a', `'"' is expected before the line ends`],
    ['[{"value":"a"}]', 'it is not a JSON object'],
  ])('%s is rejected', (line, message) => expect(() => read(line)).toThrow(message))

  test('deep nesting is rejected', () => {
    expect(read(`{"value":${'['.repeat(999)}${']'.repeat(999)}}`)!.value).toHaveLength(1998)
    expect(() => read(`{"value":${'['.repeat(1e6)}`)).toThrow('nested more than 1000 levels deep')
  })

  test('the reader accepts exactly the texts that JSON.parse accepts', () => {
    const seed = Date.now() % 1_000_000
    const random = seededFractions(seed)
    const below = (count: number) => Math.floor(random() * count)
    const sample = '{"a":[1,-0.5e+3,true,null,{}],"b\\\\":"\\u00e9\\"", "c":[[]]}'
    const characters = '{}[]",:\\ \t0-.eu'
    const succeeds = (parse: () => void) => {
      try {
        parse()
        return true
      } catch {
        return false
      }
    }
    for (let i = 0; i < 3000; i++) {
      const at = below(sample.length)
      const text = sample.slice(0, at) + characters.charAt(below(characters.length + 2)) + sample.slice(at + below(3))
      const reader = new JsonReader(ByteSource.ofText(text))
      expect(
        succeeds(() => reader.raw() && reader.end()),
        `${text} (seed ${seed})`,
      ).toBe(succeeds(() => JSON.parse(text)))
    }
  })
})

test('a line of JSON that is not UTF-8 is advised base64, since --raw would not help', () => {
  expect(() => linesIn(new Lines(false, true), [Buffer.from('"caf\xe9"\n', 'latin1')])).toThrow(/or give bytes as/)
})

test('base64 in JSON has right padding or none', () => {
  const readBase64 = (base64: string) => read(JSON.stringify({ value: { base64 } }))
  expect([`${readBase64('YQ')!.value}`, `${readBase64('YQ==')!.value}`]).toEqual(['a', 'a'])
  expect(() => readBase64('YQ=')).toThrow(/base64/)
})
