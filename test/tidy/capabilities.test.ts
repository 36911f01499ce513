import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { CAPABILITIES, RELEASES } from '../../src/base/model/capabilities/table.ts'
import { EXTENSIONS } from './extensions.ts'
import { PRIVATE_TIMESTAMPS, privateTags } from './private-protocol.ts'
import { namedReleases, readSigns } from './releases.ts'
import { parseSources, projectFiles } from './source-files.ts'

const files = projectFiles(fileURLToPath(new URL('../..', import.meta.url)))
const piece = (path: string, text: string) => new Map([[path, text]])

describe('code asks for capabilities', () => {
  test('and names no release', () => expect(namedReleases(files)).toEqual([]))
  test('and reads no sign of one', () => {
    const suspects = [...files].filter(([, text]) => /RELEASES|CAPABILITIES|GENERATION|Append\b|Release\b/.test(text))
    expect(readSigns(parseSources(new Map(suspects)))).toEqual([])
  })

  test.each([
    '// A broker of an earlier\n// release sends none.',
    "throw new Error('it needs millrace 0.5 or later')",
    '/** Releases before 0.6.0 name none. */',
    "const SINCE = '0.5.0'",
  ])('the rule finds %j, except in code for stored data', (text) => {
    expect(namedReleases(piece('src/client/a.ts', text))).toHaveLength(1)
    expect(namedReleases(piece('src/storage/log/a.ts', text))).toEqual([])
  })

  test('the rule finds a tag of the handshake, but not a capability of that name', () => {
    const signs = (text: string) => readSigns(parseSources(piece('src/client/a.ts', text)))
    expect(signs('const isNew = response.conditionalAppend')).toHaveLength(1)
    expect(signs("broker.supports('conditionalAppend')")).toEqual([])
  })
})

describe('the table', () => {
  test('names no release beyond this one', () => {
    const { version } = JSON.parse(files.get('package.json')!)
    expect(RELEASES.at(-1)!.localeCompare(version, 'en', { numeric: true })).toBeLessThanOrEqual(0)
  })

  test('has its rows in the order of their releases, and each says what happens without it', () => {
    const rows = Object.values(CAPABILITIES)
    const places = rows.map(({ since }) => RELEASES.indexOf(since))
    expect(places).toEqual(places.toSorted((a, b) => a - b))
    expect(rows.filter((row) => !('refused' in row || 'instead' in row))).toEqual([])
  })
})

describe('each private extension is a decision in extensions.ts', () => {
  test('the tags', () => {
    const defined = privateTags(files).map(({ path }) => path)
    expect(defined.sort()).toEqual(EXTENSIONS.flatMap(({ tags = [] }) => tags).sort())
  })

  test('the timestamps of ListOffsets', () => {
    expect(PRIVATE_TIMESTAMPS.toSorted()).toEqual(EXTENSIONS.flatMap(({ timestamps = [] }) => timestamps).sort())
  })

  test('with a reason', () => {
    expect(EXTENSIONS.filter(({ reason }) => !/^[A-Z].* .*\.$/.test(reason))).toEqual([])
  })
})
