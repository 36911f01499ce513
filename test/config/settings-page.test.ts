import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { SETTINGS_PAGE, withTables } from '../../scripts/settings-page.ts'
import { DEFINITIONS } from '../../src/config/definitions.ts'
import { topicConfigs } from '../../src/config/topic-configs.ts'

const page = readFileSync(SETTINGS_PAGE, 'utf8')

test('docs/settings.md is as `npm run docs:settings` writes it', () => {
  expect(page).toBe(withTables(page))
})

test('every setting and every config of a topic has one row, with its default', () => {
  const rows = page
    .slice(0, page.indexOf('<!-- end of topic configs'))
    .split('\n')
    .filter((line) => /^\| `[a-z0-9.]+` \|/.test(line))
  const shown = [...DEFINITIONS.values(), ...topicConfigs.values()].map(({ name, default: value }) => {
    return value === null || value === '' ? `| \`${name}\` |  |` : `| \`${name}\` | \`${value}\` |`
  })
  expect(rows.map((row) => row.split(' |').slice(0, 2).join(' |').concat(' |')).sort()).toEqual(shown.sort())
})
