import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { EXTENSIONS } from './extensions.ts'
import { PRIVATE_TIMESTAMPS, privateTags } from './private-protocol.ts'
import { namedReleases } from './releases.ts'
import { projectFiles } from './source-files.ts'

const files = projectFiles(fileURLToPath(new URL('../..', import.meta.url)))
const piece = (path: string, text: string) => new Map([[path, text]])

describe('releases', () => {
  test('code names none', () => expect(namedReleases(files)).toEqual([]))

  test.each([
    '// A broker of an earlier\n// release sends none.',
    "throw new Error('it needs millrace 0.5 or later')",
    '/** Releases before 0.6.0 name none. */',
    "const SINCE = '0.5.0'",
  ])('the rule finds %j, except in code for stored data', (text) => {
    expect(namedReleases(piece('src/client/a.ts', text))).toHaveLength(1)
    expect(namedReleases(piece('src/storage/log/a.ts', text))).toEqual([])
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
