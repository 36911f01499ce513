// Writes the generated tables of the manual: `npm run docs:pages`. test/docs/generated.test.ts fails when a page is
// stale.
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { apiTables } from './apis.ts'
import { longTestTables } from './long-tests.ts'
import { metricTables } from './metrics.ts'
import { benchTables, performanceTables, readmeTables } from './performance.ts'
import { settingsTables } from './settings.ts'

/** The tables of each page, by name. A table stands between two comments that name it. */
export const GENERATED: Readonly<Record<string, () => Record<string, string> | Promise<Record<string, string>>>> = {
  'CONTRIBUTING.md': longTestTables,
  'README.md': readmeTables,
  'bench/README.md': benchTables,
  'docs/apis.md': apiTables,
  'docs/metrics.md': metricTables,
  'docs/performance.md': performanceTables,
  'docs/settings.md': settingsTables,
}

const fileOf = (page: string) => new URL(`../../${page}`, import.meta.url)

/** Resolves to the text of the page with current tables. */
export async function regenerate(page: string): Promise<string> {
  let text = readFileSync(fileOf(page), 'utf8')
  for (const [name, table] of Object.entries(await GENERATED[page]!())) {
    const begin = `<!-- ${name}: written by npm run docs:pages -->`
    const end = `<!-- end of ${name} -->`
    const from = text.indexOf(begin)
    const to = text.indexOf(end)
    if (from < 0 || to < from) throw new Error(`${page} lacks the comments ${begin} and ${end}`)
    text = `${text.slice(0, from + begin.length)}\n\n${table}\n\n${text.slice(to)}`
  }
  return text
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const page of Object.keys(GENERATED)) writeFileSync(fileOf(page), await regenerate(page))
}
