// package.json has the version, and every copy of it agrees.
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { PAGES, readPage } from './manual.ts'

const { version } = JSON.parse(readPage('package.json')) as { version: string }

test('the lock file and the chart have the version of the package', () => {
  expect(JSON.parse(readPage('package-lock.json'))).toMatchObject({ version, packages: { '': { version } } })
  expect(parse(readPage('examples/helm/millrace/Chart.yaml'))).toMatchObject({ version, appVersion: version })
})

test('the changelog begins with that version', () => {
  expect(/^## ([\d.]+)/m.exec(readPage('CHANGELOG.md'))?.[1]).toBe(version)
})

test('the README, and the file names and output in the manual, have that version', () => {
  const named = PAGES.flatMap((page) => readPage(page).match(/(?<=millrace[ -]|at version )\d+\.\d+\.\d+/g) ?? [])
  expect([...new Set(named)]).toEqual([version])
})
