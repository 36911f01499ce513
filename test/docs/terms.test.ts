// Tables have headers, and the README leads to every page.
import { expect, test } from 'vitest'
import { PAGES, readPage } from './manual.ts'

test('every column of every table has a header', () => {
  const headersOf = (page: string) => readPage(page).match(/^\|.*(?=\n\| ?---)/gm) ?? []
  expect(PAGES.flatMap(headersOf).filter((header) => /\|\s*\|/.test(header))).toEqual([])
})

test('the README links to every page', () => {
  const readme = readPage('README.md')
  expect(PAGES.filter((page) => page.startsWith('docs/') && !readme.includes(`(${page})`))).toEqual([])
})
