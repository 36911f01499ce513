// Every test is in a tier, the tiers keep their times, and the runners choose and judge their parts rightly.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { PAGES, parseBlocks, ROOT, runnerOf } from '../docs/manual.ts'
import { pathsBelow } from '../kit/directories.ts'
import { SIMULATIONS } from '../simulation/planting/simulations.ts'
import { SCRIPTS } from '../verify/lib/scripts.ts'
import { DURATIONS_MS, GATE_FILES, QUICK_FILES, TEST_FILES, TEST_FOLDER } from './files.ts'
import { GATE_SCRIPTS } from './gate-parts.ts'
import { leftOutOn, OMISSIONS } from './left-out.ts'
import { LONG_PARTS } from './long-parts.ts'
import { chosenBy, stalestFirst } from './schedule.ts'

/** A file without a measured time counts as about the mean of the gate's files. */
const UNMEASURED_MS = 18_000
const sumOf = (names: readonly string[]) => names.reduce((sum, name) => sum + (DURATIONS_MS[name] ?? UNMEASURED_MS), 0)
const isInPart = (path: string) =>
  LONG_PARTS.some(({ command }) => command.some((word) => word.startsWith('test/') && `test/${path}`.startsWith(word)))

// The durations come from a file, so a busy machine cannot fail these tests.
describe('the measured times', () => {
  /** Three workers share this sum. A run with 365 s took 181 s on two slow cores, with types, lint and the build. */
  const QUICK_MS_MAX = 300_000

  test('cover each file of `npm test`', () => {
    expect(QUICK_FILES.filter((path) => !TEST_FILES.includes(path) || !(path in DURATIONS_MS))).toEqual([])
  })

  test('keep `npm test` within three minutes', () => {
    expect(sumOf(QUICK_FILES)).toBeLessThan(QUICK_MS_MAX)
  })

  test('keep the gate within half an hour', () => {
    // Four workers share the files, and two lanes the scripts. A run with 1,243 s by this sum took 1,471 s in all.
    const scriptsMs = sumOf(GATE_SCRIPTS.map(({ name }) => name))
    expect(sumOf(GATE_FILES) / 4 + scriptsMs / 2).toBeLessThan(1_450_000)
  })
})

describe('what other systems leave out', () => {
  test('is nothing on Linux', () => {
    expect(leftOutOn('linux')).toEqual([])
  })

  test('names tests of `npm test` that exist', () => {
    const stale = OMISSIONS.filter(
      ({ file, title = '' }) =>
        !QUICK_FILES.includes(file) || !readFileSync(join(TEST_FOLDER, file), 'utf8').includes(title),
    )
    expect(stale).toEqual([])
  })
})

describe('the long tests', () => {
  const scriptsOf = (parts: typeof LONG_PARTS) =>
    new Set(parts.flatMap(({ command }) => /\/verify\/([\w-]+)\.ts/.exec(command.join(' '))?.[1] ?? []))

  test('have every script of verify', () => {
    expect(scriptsOf(LONG_PARTS)).toEqual(new Set(SCRIPTS.keys()))
  })

  test('play every script that has blocks of the manual', () => {
    const runners = PAGES.flatMap((page) => parseBlocks(page)).map(runnerOf)
    const scripts = runners.flatMap((runner) => /^test\/verify\/([\w-]+)/.exec(runner)?.[1] ?? [])
    expect(scriptsOf(chosenBy(['manual'], LONG_PARTS))).toEqual(new Set(scripts))
  })

  test('have every file that the gate leaves out, in whole or in part', () => {
    const hasLongTests = (path: string) =>
      /\b(testCanaries[<(]|inEveryWorld\(|WITH_(KAFKA|PREVIOUS_KAFKA|MINIO),)|\/kit\/tier\.ts'/.test(
        readFileSync(join(TEST_FOLDER, path), 'utf8'),
      )
    const leftOut = TEST_FILES.filter(
      (path) => !path.startsWith('tiers/') && (hasLongTests(path) || ![...QUICK_FILES, ...GATE_FILES].includes(path)),
    )
    expect(leftOut.length).toBeGreaterThan(20)
    expect(leftOut.filter((path) => !isInPart(path))).toEqual([])
  })

  test('plant the canaries of each simulation of the core, in files of the gate', () => {
    const simulations = Object.values(SIMULATIONS)
    const withCanaries = TEST_FILES.filter(
      (path) =>
        !/^(features|tiers)\//.test(path) && /\btestCanaries[<(]/.test(readFileSync(join(TEST_FOLDER, path), 'utf8')),
    )
    expect(simulations.map(({ seeded }) => seeded).sort()).toEqual(withCanaries)
    const modules = pathsBelow(TEST_FOLDER).filter((path) => /^(?!features\/|verify\/).*canaries\.ts$/.test(path))
    expect(simulations.flatMap((each) => each.modules).sort()).toEqual(modules.sort())
    const files = simulations.flatMap(({ seeded, scripted }) => [seeded, ...scripted])
    expect(files.filter((path) => ![...QUICK_FILES, ...GATE_FILES].includes(path))).toEqual([])
  })

  test('have distinct names, and folders that exist', () => {
    expect(new Set(LONG_PARTS.map(({ name }) => name)).size).toBe(LONG_PARTS.length)
    const folders = new Set(LONG_PARTS.flatMap(({ folders }) => folders))
    expect([...folders].filter((folder) => !existsSync(join(ROOT, folder)))).toEqual([])
  })

  test('have a part for every folder of the source', () => {
    const foldersIn = (folder: string) =>
      readdirSync(join(ROOT, folder), { withFileTypes: true })
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => `${folder}/${name}`)
    for (const folder of foldersIn('src').flatMap(foldersIn)) expect(chosenBy([folder], LONG_PARTS)).not.toEqual([])
  })
})

describe('the choice of parts', () => {
  const parts = [
    { name: 'kill', folders: ['src/storage/log'] },
    { name: 'kill-at', folders: ['src/storage/journal'] },
    { name: 'manual/clone', folders: ['README.md'] },
  ]
  const namesOf = (chosen: typeof parts) => chosen.map(({ name }) => name)

  test.each([
    [[], ['kill', 'kill-at', 'manual/clone']],
    [['kill'], ['kill']],
    [['manual'], ['manual/clone']],
    [['./src/storage/'], ['kill', 'kill-at']],
    [['src/storage/log/read/reader.ts', 'kill'], ['kill']],
  ])('%j chooses %j', (words, names) => {
    expect(namesOf(chosenBy(words, parts))).toEqual(names)
  })

  test('a word that chooses nothing is refused', () => {
    expect(() => chosenBy(['kill', 'kil'], parts)).toThrow('no part has the name or the folder kil')
  })

  test('what has not passed comes first, and then what has passed longest ago', () => {
    const history = { kill: { endedMs: 2000, ms: 1 }, 'kill-at': { endedMs: 1000, ms: 1 } }
    expect(namesOf(stalestFirst(parts, history))).toEqual(['manual/clone', 'kill-at', 'kill'])
  })
})
