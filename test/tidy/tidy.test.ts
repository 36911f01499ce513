import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { bannedUses } from './banned.ts'
import {
  featureImports,
  folderCycles,
  importCycles,
  impureImports,
  upwardImports,
  upwardImportsOfSubfolders,
} from './imports.ts'
import { missingImports, missingPrograms } from './script-imports.ts'
import { type Files, parseSources, projectFiles } from './source-files.ts'
import {
  ambiguousTerms,
  crowdedFolders,
  deadLinks,
  deadReferences,
  longComments,
  longFiles,
  looseDependencies,
  packedLines,
  traces,
  unmeasuredFigures,
} from './texts.ts'

const files = projectFiles(fileURLToPath(new URL('../..', import.meta.url)))
const sources = parseSources(files)

function pieces(written: Record<string, string>): Files {
  return new Map(Object.entries(written))
}

function parsed(written: Record<string, string>) {
  return parseSources(pieces(written))
}

describe('the project', () => {
  test('is seen as a whole', () => {
    expect(sources.length).toBeGreaterThan(10)
    expect(files.has('package.json')).toBe(true)
  })
  test('imports run downwards only', () => expect(upwardImports(sources)).toEqual([]))
  test('so do those between subfolders', () => expect(upwardImportsOfSubfolders(sources)).toEqual([]))
  test('machines import nothing that touches the world', () => expect(impureImports(sources)).toEqual([]))
  test('only the lists import a feature', () => expect(featureImports(sources)).toEqual([]))
  test('no import cycles', () => expect(importCycles(sources)).toEqual([]))
  test('no circle of folders, types included', () => expect(folderCycles(sources)).toEqual([]))
  test('time, chance, timers, BigInt and console stay in their rooms', () => expect(bannedUses(sources)).toEqual([]))
  test('only the client asks brokers for leaders and coordinators', () => {
    const asking = /\.request\(\s*(metadata|findCoordinator)(Api)?\b/
    const askers = sources.map(({ path }) => path).filter((path) => asking.test(files.get(path)!))
    // The dry run of a deletion asks for the user's rights.
    expect(askers.sort()).toEqual(['src/client/admin/topics.ts', 'src/client/routing/metadata.ts'])
  })
  test('only the typed state reads and writes hidden configs', () => {
    const users = sources.map(({ path }) => path).filter((path) => files.get(path)!.includes('HIDDEN_BROKER'))
    expect(users.sort()).toEqual(['src/base/wire/metadata-record.ts', 'src/cluster/metadata/typed-state.ts'])
  })
  test('no file is two nouns', () => expect(longFiles(files)).toEqual([]))
  test('comments wrap as code does', () => expect(longComments(files)).toEqual([]))
  test('each declaration has its own line', () => expect(packedLines(files)).toEqual([]))
  test('no folder is crowded', () => expect(crowdedFolders(files)).toEqual([]))
  test('no trace of a machine, nothing left for later', () => expect(traces(files)).toEqual([]))
  test('dependencies are pinned and explained', () => expect(looseDependencies(files)).toEqual([]))
  test('what the pages of the source point to is there', () => expect(deadReferences(files)).toEqual([]))
  test('each term has one meaning', () => expect(ambiguousTerms(files)).toEqual([]))
  test('links of the manual lead somewhere', () => expect(deadLinks(files)).toEqual([]))
  test('figures of the manual were measured', () => expect(unmeasuredFigures(files)).toEqual([]))
  test('programs find what they import', () => expect(missingImports(files)).toEqual([]))
  test('programs that tests start are there', () => expect(missingPrograms(files)).toEqual([]))
})

describe('each rule bites', () => {
  test('folders that know each other, by types alone too', () => {
    const circle = {
      'src/storage/log/a.ts': `import type { B } from '../../base/wire/b.ts'`,
      'src/base/wire/b.ts': `import '../../storage/log/c.ts'`,
    }
    expect(folderCycles(parsed(circle))).toEqual(['log → wire → log'])
  })
  test('imports upwards, in every form', () => {
    const upwards = (text: string) => upwardImports(parsed({ 'src/storage/log/a.ts': text }))
    for (const text of [
      `import { net } from '../../server/net/b.ts'`,
      `import type { Net } from '../../server/net/b.ts'`,
      `export * from '../../server/net/b.ts'`,
      `const net = await import('../../server/net/b.ts')`,
      `let net: import('../../server/net/b.ts').Net`,
    ]) {
      expect(upwards(text), text).toEqual(['src/storage/log/a.ts imports src/server/net/b.ts, which is above it'])
    }
    expect(
      upwards(
        `import '../../base/wire/b.ts'; import '../../base/model/c.ts'; import 'node:fs'; // from '../../server/net/b.ts'`,
      ),
    ).toEqual([])
    expect(upwardImports(parsed({ 'src/server/api/a.ts': `import '../../broker.ts'` }))).toHaveLength(1)
    expect(upwardImports(parsed({ 'src/apps/console/a.ts': `import '../../apps/cli/b.ts'` }))).toHaveLength(1)
    expect(upwardImports(parsed({ 'src/base/odds/a.ts': '' }))).toEqual([
      'src/base/odds/a.ts is in a folder that has no layer',
    ])
  })

  test('imports upwards between subfolders', () => {
    const upwards = (path: string, text: string) => upwardImportsOfSubfolders(parsed({ [path]: text }))
    expect(upwards('src/cluster/raft/machine/a.ts', `import type { B } from '../store/b.ts'`)).toHaveLength(1)
    expect(upwards('src/cluster/raft/store/a.ts', `import '../machine/b.ts'; import '../c.ts'`)).toEqual([])
    expect(upwards('src/cluster/raft/odds/a.ts', '')).toHaveLength(1)
  })

  test('impure imports of a machine, but not of its driver', () => {
    const impure = (path: string, text: string) => impureImports(parsed({ [path]: text }))
    expect(impure('src/cluster/raft/quorum-machine.ts', `import { readFileSync } from 'node:fs'`)).toHaveLength(1)
    expect(impure('src/cluster/raft/quorum-machine.ts', `import { pino } from 'pino'`)).toHaveLength(1)
    expect(impure('src/cluster/controller/a.ts', `import { RealEnv } from '../../base/lib/real-env.ts'`)).toHaveLength(
      1,
    )
    expect(impure('src/cluster/controller/a.ts', `import { Reader } from '../../base/ring/reader.ts'`)).toHaveLength(1)
    expect(impure('src/cluster/raft/driver.ts', `import { readFileSync } from 'node:fs'`)).toEqual([])
    expect(
      impure(
        'src/cluster/controller/a.ts',
        `import '../../base/lib/assert.ts'; import '../../base/wire/generated/records.ts'`,
      ),
    ).toEqual([])
  })

  test('a feature in the core, in another feature, or in too many lists', () => {
    const importing = (...paths: string[]) =>
      featureImports(parsed(Object.fromEntries(paths.map((path) => [path, `import '../../features/a/model/b.ts'`]))))
    const lists = Array.from({ length: 9 }, (_, i) => `src/apps/${i}/features.ts`)
    expect(importing('src/storage/log/a.ts')).toHaveLength(1)
    expect(importing('src/features/other/a.ts')).toHaveLength(1)
    expect(importing('src/features/a/c.ts', ...lists.slice(1))).toEqual([])
    expect(importing(...lists)).toEqual(['a is in more than 8 lists'])
  })

  test('crowded folders', () => {
    const filled = (folder: string) =>
      pieces(Object.fromEntries(Array.from({ length: 33 }, (_, i) => [`${folder}/${i}.ts`, ''])))
    expect([crowdedFolders(filled('src/storage/log')).length, crowdedFolders(filled('src/server/api')).length]).toEqual(
      [1, 0],
    )
  })

  test('cycles, of types too', () => {
    const cycles = (back: string) =>
      importCycles(
        parsed({
          'src/storage/log/a.ts': `import './b.ts'`,
          'src/storage/log/b.ts': `import './c.ts'`,
          'src/storage/log/c.ts': back,
        }),
      )
    expect(cycles(`import { a } from './a.ts'`)).toEqual([
      'src/storage/log/a.ts → src/storage/log/b.ts → src/storage/log/c.ts → src/storage/log/a.ts',
    ])
    expect(cycles(`import type { A } from './a.ts'`)).toHaveLength(1)
    expect(cycles(`import './d.ts'`)).toEqual([])
  })

  test('banned uses, not words in comments and texts', () => {
    const uses = (path: string, text: string) => bannedUses(parsed({ [path]: text }))
    expect(uses('src/server/api/a.ts', 'const now = Date.now()')).toEqual([
      'src/server/api/a.ts:1 uses Date.now: time and chance come from Env or as arguments',
    ])
    for (const text of ['new Date()', 'globalThis.Math.random()', 'performance.now()', 'process.hrtime.bigint()']) {
      expect(uses('src/server/shard/a.ts', text), text).not.toEqual([])
      expect(uses('src/base/lib/real-env.ts', text), text).toEqual([])
    }
    for (const text of ['const a = 1n', 'BigInt(1)', 'new BigInt64Array(buffer)']) {
      expect(uses('src/base/wire/a.ts', text), text).toHaveLength(1)
      expect(uses('src/base/config/a.ts', text), text).toEqual([])
    }
    expect(uses('src/cluster/raft/a.ts', 'setTimeout(() => {}, 1)')).toHaveLength(1)
    expect(uses('src/server/net/a.ts', 'setInterval(() => {}, 1)')).toHaveLength(1)
    expect(uses('src/base/native/stand-in.ts', 'setTimeout(() => {}, 1)')).toEqual([])
    expect(uses('src/apps/cli/a.ts', 'console.log(1)')).toHaveLength(1)
    expect(uses('src/apps/cli/a.ts', 'error instanceof Error || error instanceof RangeError')).toHaveLength(2)
    expect(uses('src/apps/cli/a.ts', 'error instanceof DiskError')).toEqual([])
    expect(
      uses('src/storage/log/a.ts', '// Date.now() and 1n\nconst text = "console.log setTimeout"; new Date(0)'),
    ).toEqual([])
  })

  test('long files, but not generated ones', () => {
    const text = 'x\n'.repeat(601)
    expect(
      longFiles(
        pieces({ 'native/a.cc': text, 'src/a.ts': text, 'src/base/wire/generated/a.ts': text, 'test/a.ts': text }),
      ),
    ).toEqual(['native/a.cc has 601 lines: 600 is two nouns', 'src/a.ts has 601 lines: 600 is two nouns'])
  })

  test('long comments, but not long strings', () => {
    const long = 'word '.repeat(24)
    const text = [`  // ${long}`, ` * ${long}`, `/** ${long}*/`, `const text = '${long}'`, '// short'].join('\n')
    expect(longComments(pieces({ 'src/a.ts': text }))).toHaveLength(3)
  })

  test('packed declarations and spreads, but not the parts of a result', () => {
    const packed = (text: string) => packedLines(pieces({ 'src/a.ts': text })).length
    expect(['const [a, b] = [1, 2]', '  ...{ a, b },'].map(packed)).toEqual([1, 1])
    expect(['const [a] = [...all]', 'const [a, b] = [1, 2].map(f)', '  ...(a && { b }),'].map(packed)).toEqual([
      0, 0, 0,
    ])
  })

  test('traces of a machine', () => {
    const slash = '/'
    for (const text of [
      `${slash}home/me/x`,
      `cd ${slash}root/x`,
      `https:${slash}/registry.npm.example/x`,
      `TO${'DO'}: later`,
    ]) {
      expect(traces(pieces({ 'README.md': `fine\n${text}` })), text).toHaveLength(1)
    }
    expect(traces(pieces({ 'README.md': 'src/work/x $HOME/x ./home/x toDo' }))).toEqual([])
  })

  test('loose and unexplained dependencies', () => {
    const loose = (version: string, reasons: string) =>
      looseDependencies(
        pieces({ 'package.json': `{"dependencies":{"pino":"${version}"}}`, 'CONTRIBUTING.md': reasons }),
      )
    expect(loose('^10.4.0', '- `pino`: log lines')).toEqual(['pino ^10.4.0 is not pinned to one version'])
    expect(loose('10.4.0', '- `pino-pretty`: no')).toEqual(['CONTRIBUTING.md does not say why pino'])
    expect(loose('10.4.0', '- `pino`: log lines')).toEqual([])
  })

  test('a term that stands twice, or outside the glossary', () => {
    const table = (terms: string) => `| Term | Meaning |\n| --- | --- |\n| ${terms} | Something. |\n`
    const ambiguous = (glossary: string, readme = '') =>
      ambiguousTerms(pieces({ 'src/glossary.md': glossary, 'src/net/README.md': readme }))
    expect(ambiguous(table('stray record') + table('stray replica'))).toEqual([])
    expect(ambiguous(table('hot, cold') + table('Cold'))).toEqual(['src/glossary.md defines cold twice'])
    expect(ambiguous('', table('tick'))).toHaveLength(1)
  })

  test('dead references and links in the glossary', () => {
    const glossary = pieces({ 'src/glossary.md': '`net/a.ts`, [net](net/README.md)' })
    expect([deadReferences(glossary).length, deadLinks(glossary).length]).toEqual([1, 1])
  })

  test('dead references', () => {
    const dead = (text: string) =>
      deadReferences(pieces({ 'src/README.md': text, 'src/net/a.ts': 'function accept() {}' }))
    expect(dead('1. `net/a.ts:accept` accepts, `net/a.ts`')).toEqual([])
    expect(dead('`net/a.ts:acceptor`')).toHaveLength(1)
    expect(dead('`net/b.ts:accept`')).toHaveLength(1)
    expect(dead('`native/a.cc`')).toHaveLength(1)
    const page = { 'src/net/README.md': '`net/b.ts`', 'src/net/a.ts': '' }
    expect(deadReferences(pieces(page))).toEqual(['src/net/README.md speaks of `net/b.ts`, but there is no such file'])
  })

  test('links to what is not there, or not in the package', () => {
    const dead = (page: string, text: string) =>
      deadLinks(
        pieces({
          'package.json': '{"files":["docs"]}',
          'docs/a.md': '# A `page`: one',
          'bench/b.md': '',
          [page]: text,
        }),
      )
    expect(dead('README.md', '[a](docs/a.md) [one](docs/a.md#a-page-one) [web](https://example.com/x.md)')).toEqual([])
    expect(dead('docs/c.md', '# C\n[c](#c) [a](a.md)')).toEqual([])
    expect(dead('README.md', '[a](docs/z.md)')).toEqual(['README.md links to docs/z.md, which is not there'])
    expect(dead('docs/c.md', '[a](a.md#two)')).toEqual([
      'docs/c.md links to docs/a.md#two, but there is no such heading',
    ])
    expect(dead('docs/c.md', '[b](../bench/b.md)')).toEqual([
      'docs/c.md links to bench/b.md, which is not in the npm package',
    ])
    expect(dead('bench/README.md', '[b](b.md)')).toEqual([])
    expect(dead('src/README.md', '[net](net/README.md)')).toEqual([
      'src/README.md links to src/net/README.md, which is not there',
    ])
  })

  test('a program that has not moved with its test', () => {
    const text = ["new URL('A.java'", 'import.meta.url)'].join(', ')
    expect(missingPrograms(pieces({ 'test/a/a.ts': text, 'test/a/A.java': '' }))).toEqual([])
    expect(missingPrograms(pieces({ 'test/b/a.ts': text, 'test/a/A.java': '' }))).toHaveLength(1)
  })

  test('figures that nobody measured', () => {
    const unmeasured = (row: string, readme = '') =>
      unmeasuredFigures(
        pieces({ 'README.md': readme, 'docs/performance.md': row, 'bench/results/a.md': '| 1,438 [2–3] |' }),
      )
    const link = '[a](../bench/results/a.md)'
    expect(unmeasured(`| 100 loads | 1,438 | ${link} |\n| the same | 3 | |`, '1,438 requests')).toEqual([])
    expect(unmeasured(`| a load | 438 | ${link} |`)).toEqual([
      'docs/performance.md says 438, but bench/results/a.md does not',
    ])
    expect(unmeasured('| a load | 438 | |')).toEqual(['docs/performance.md says 438, but links to no result'])
    expect(unmeasured('', '1,439 requests, 40.3 MB/s and 16 KB batches')).toHaveLength(2)
  })

  test('imports of a file or a name that is not there, in dist/ too', () => {
    const others = {
      'scripts/lib/b.mjs': 'export function b() {}',
      'src/c.ts': 'export const c = 1; export type T = 1',
    }
    const missing = (text: string) => missingImports(pieces({ 'bench/a.mjs': text, ...others }))
    expect(missing(`import { b } from '../scripts/lib/b.mjs'\nimport { c as d } from '../dist/c.js'`)).toEqual([])
    expect(missing(`import {\n  b,\n} from '../scripts/b.mjs'; import '../dist/d.js'`)).toEqual([
      'bench/a.mjs imports scripts/b.mjs, which is not there',
      'bench/a.mjs imports dist/d.js, which is not there',
    ])
    expect(missing(`import { T } from '../dist/c.js'; import * as all from '../dist/c.js'; all.c(all.e)`)).toEqual([
      'bench/a.mjs imports T, which src/c.ts lacks',
      'bench/a.mjs imports e, which src/c.ts lacks',
    ])
  })
})
