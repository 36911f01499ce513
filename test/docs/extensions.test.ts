// src/base/wire/README.md has every private tag, ListOffsets timestamp and hidden config.
import { expect, test } from 'vitest'
import { SETTER_CONFIGS } from '../../src/base/config/groups/dead-letter-topics.ts'
import { PRIVATE_TIMESTAMPS, privateTags } from '../tidy/private-protocol.ts'
import { projectFiles } from '../tidy/source-files.ts'
import { hiddenConfigNames, ROOT, readPage } from './manual.ts'

const page = readPage('src/base/wire/README.md')

test('the page has exactly the private tags of the schemas, with their numbers and types', () => {
  const defined = privateTags(projectFiles(ROOT)).map(({ path, tag, type }) => `${path} ${tag} ${type}`)
  const listed = Array.from(page.matchAll(/^\| (\w+) \| `([^|]+)` \| (\d+) \| (\S+) \|/gm)).flatMap(
    ([, message, fields, tag, type]) => fields!.split('`, `').map((field) => `${message}.${field} ${tag} ${type}`),
  )
  expect(listed.sort()).toEqual(defined.sort())
})

test('the page has exactly the private timestamps of ListOffsets', () => {
  expect(new Set(page.match(/(?<=^\| )-\d+/gm)?.map(Number))).toEqual(new Set(PRIVATE_TIMESTAMPS))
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
