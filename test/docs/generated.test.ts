// The generated tables of the manual are current and complete.
import { expect, test } from 'vitest'
import { CITED_RESULTS } from '../../scripts/pages/cited-results.ts'
import { commonFact, ResultPage } from '../../scripts/pages/result-page.ts'
import { GENERATED, regenerate } from '../../scripts/pages/write.ts'
import { DEFINITIONS } from '../../src/base/config/definitions.ts'
import { topicConfigs } from '../../src/base/config/topic-configs.ts'
import { brokerApis, controllerApis } from '../../src/server/api/table.ts'
import { projectPaths } from '../tidy/source-files.ts'
import { ROOT, readPage } from './manual.ts'

test.each(Object.keys(GENERATED))('%s is current; if not, `npm run docs:pages` writes it', async (page) => {
  expect(readPage(page)).toBe(await regenerate(page))
})

test('only the results that the manual cites are committed', () => {
  const files = projectPaths(ROOT).flatMap((path) => /^bench\/results\/(.*)/.exec(path)?.[1] ?? [])
  const names = new Set(files.map((file) => file.replace(/\.\w+$/, '')))
  expect([...names].sort()).toEqual(CITED_RESULTS.map(({ name }) => name).sort())
})

test('results of two commits, or a figure that a result lacks, stop the tables', () => {
  const table = '| load | ours | theirs |\n|---|---|---|\n| MB/s | 1,438 [2–3] | unknown |'
  const older = new ResultPage('older', `${table}\n\n- commit: 30f03356`)
  const newer = new ResultPage('newer', '- commit: 35364730')
  expect(older.median('MB/s', 'ours')).toBe('1,438')
  expect(() => older.median('MB/s', 'theirs')).toThrow('older.md has no figure for "MB/s" and "theirs"')
  expect(() => commonFact([older, newer], 'commit')).toThrow('older has 30f03356, newer has 35364730')
})

test('every setting and topic config has one row, with its default', () => {
  const page = readPage('docs/settings.md')
  const rows = page.slice(0, page.indexOf('<!-- end of topic configs')).match(/^\| `[a-z0-9.]+` \|[^|]*\|/gm)!
  const expected = [...DEFINITIONS.values(), ...[...topicConfigs.values()].filter(({ isInternal }) => !isInternal)].map(
    ({ name, default: value }) => `| \`${name}\` | ${value ? `\`${value}\`` : ''} |`,
  )
  expect(rows.toSorted()).toEqual(expected.sort())
})

test('each API key of Kafka 4.4 is listed once, as supported exactly if a listener advertises it', () => {
  const [supported, unsupported] = readPage('docs/apis.md').split('## Unsupported APIs') as [string, string]
  const range = (from: number, to = from) => Array.from({ length: to - from + 1 }, (_, index) => from + index)
  const served = supported.match(/(?<=^\| )\d+/gm)!.map(Number)
  const others = Array.from(unsupported.matchAll(/(?<=\| |\d, )(\d+)(?:-(\d+))?/g)).flatMap(([, from, to = from]) =>
    range(Number(from), Number(to)),
  )
  expect(new Set(served)).toEqual(
    new Set([...brokerApis.advertised, ...controllerApis.advertised].map(({ key }) => key)),
  )
  expect([...served, ...others].sort((a, b) => a - b)).toEqual(range(0, 94))
})
