// src/base/wire/README.md has every private tag, ListOffsets timestamp and hidden config.
import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseSchema, type Struct } from '../../scripts/codecs/schema.mjs'
import { SETTER_CONFIGS } from '../../src/base/config/groups/dead-letter-topics.ts'
import * as marks from '../../src/base/model/offset-marks.ts'
import { hiddenConfigNames, ROOT, readPage } from './manual.ts'

/** Kafka counts its tags and its special timestamps from 0, and stays far below this. */
const PRIVATE_MIN = 100

const page = readPage('src/base/wire/README.md')

function privateTags({ fields }: Struct, path: string): string[] {
  return fields.flatMap(({ name, tag = 0, scalar, struct, array }) => {
    const type = scalar ?? struct!.name
    const own = tag < PRIVATE_MIN ? [] : [`${path}.${name} ${tag} ${array ? `[${type}]` : type}`]
    return [...own, ...(struct ? privateTags(struct, `${path}.${name}`) : [])]
  })
}

test('the page has exactly the private tags of the schemas, with their numbers and types', () => {
  const defined = readdirSync(`${ROOT}src/base/wire/schema`)
    .flatMap((file) => parseSchema(file, readPage(`src/base/wire/schema/${file}`)).messages)
    .flatMap((message) => privateTags(message, message.name))
  const listed = Array.from(page.matchAll(/^\| (\w+) \| `([^|]+)` \| (\d+) \| (\S+) \|/gm)).flatMap(
    ([, message, fields, tag, type]) => fields!.split('`, `').map((field) => `${message}.${field} ${tag} ${type}`),
  )
  expect(listed.sort()).toEqual(defined.sort())
})

test('the page has exactly the private timestamps of ListOffsets', () => {
  const defined = [...Object.values(marks), marks.arrivedWithin(0), marks.verifyMark(0)].filter(
    (each) => typeof each === 'number' && -each >= PRIVATE_MIN,
  )
  expect(new Set(page.match(/(?<=^\| )-\d+/gm)?.map(Number))).toEqual(new Set(defined))
})

/** Drops the variable parts of a config's name, whether the source or the page has written them. */
function fixedWordsOf(name: string): string {
  return name
    .split(/<.*?>|[./]/)
    .filter(Boolean)
    .join('.')
}

test('the page has exactly the hidden configs of the source', () => {
  const defined = [...SETTER_CONFIGS.values(), ...hiddenConfigNames()]
  const firstCells = page.slice(page.indexOf('## Hidden configs')).match(/^\| `[^|]+/gm)!
  const listed = firstCells.flatMap((cell) => cell.match(/millrace[^`]+/g)!)
  expect(new Set(listed.map(fixedWordsOf))).toEqual(new Set(defined.map(fixedWordsOf)))
})
