// The built cache of compiled code, with a small bundle in processes of their own.
import * as fs from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { millraceCommand } from '../../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { type Environment, run, runToEnd } from '../../kit/run.ts'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const NOBODY = 65534
const isRoot = process.geteuid?.() === 0

/** It prints what V8 has made of each script's cache. */
const WATCH = `
  const vm = require('node:vm')
  vm.Script = class extends vm.Script {
    constructor(text, options) {
      super(text, options)
      const outcome = { undefined: 'compiled', true: 'rejected', false: 'cached' }[this.cachedDataRejected]
      if (options?.filename) require('node:fs').writeSync(1, outcome + ' ')
    }
  }`
const ENTRY = `
  if (process.env.AS_USER) process.setuid(Number(process.env.AS_USER))
  const { requireCached, keepCompiledCode } = require('./code-cache.cjs')
  const bundle = requireCached(module, './bundle.cjs')
  const word = bundle.word()
  eval(process.env.THEN ?? '')
  keepCompiledCode(process.env.USE ?? 'test')
  console.log(word)`

let folder: string
let caches: string

const inInstall = (name: string) => join(folder, 'install', name)
const writeBundle = (word: string) =>
  fs.writeFileSync(inInstall('bundle.cjs'), `// A line.\nexports.word = function named() { return ${word} }`)
const cacheFolder = () => join(caches, 'millrace-code')
const files = () => fs.readdirSync(cacheFolder()).map((name) => join(cacheFolder(), name))
const inodes = () => files().map((path) => fs.statSync(path).ino)

async function start(env: Environment = {}, flags: readonly string[] = []): Promise<string> {
  const command = [process.execPath, ...flags, '-r', inInstall('watch.cjs'), inInstall('entry.cjs')]
  const { code, stdout, stderr } = await run(command, { env: { XDG_CACHE_HOME: caches, ...env } })
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout.trim()
}

beforeEach(() => {
  folder = fs.realpathSync(temporaryDirectory('code-cache'))
  caches = join(folder, 'caches')
  fs.mkdirSync(inInstall(''))
  fs.copyFileSync(join(ROOT, 'dist/cjs/code-cache.cjs'), inInstall('code-cache.cjs'))
  fs.writeFileSync(inInstall('watch.cjs'), WATCH)
  fs.writeFileSync(inInstall('entry.cjs'), ENTRY)
  writeBundle("'one'")
})
afterEach(() => removeDirectory(folder))

test('a start runs from the private file of the one before, and only a new use writes it again', async () => {
  expect(await start()).toBe('compiled one')
  expect([cacheFolder(), ...files()].map((path) => fs.statSync(path).mode & 0o777)).toEqual([0o700, 0o600])
  const first = inodes()
  expect([await start(), inodes()]).toEqual(['cached one', first])
  expect(await start({ USE: 'another' })).toBe('cached one')
  const second = inodes()
  expect(second).not.toEqual(first)
  expect([await start(), inodes()]).toEqual(['cached one', second])
  expect(fs.readdirSync(inInstall(''))).toHaveLength(4)
})

test('an upgrade to a text of the same length and time runs the new text', async () => {
  await start()
  const { atime, mtime } = fs.statSync(inInstall('bundle.cjs'))
  writeBundle("'two'")
  fs.utimesSync(inInstall('bundle.cjs'), atime, mtime)
  expect([await start(), await start(), files().length]).toEqual(['compiled two', 'cached two', 1])
})

test.each<[string, (bytes: Buffer) => Uint8Array]>([
  ['empty', (bytes) => bytes.subarray(0, 0)],
  ['truncated', (bytes) => bytes.subarray(0, -16)],
  ['changed', (bytes) => Buffer.from(bytes.toString('latin1').replace('one', 'two'), 'latin1')],
])('a file that is %s is replaced', async (_, damage) => {
  await start()
  const [path] = files()
  fs.writeFileSync(path!, damage(fs.readFileSync(path!)))
  expect([await start(), await start()]).toEqual(['compiled one', 'cached one'])
})

test('other flags of V8 and another Node have files of their own', async () => {
  const otherNode = ['--import', "data:text/javascript,Object.defineProperty(process, 'version', { value: 'v99.0.0' })"]
  for (const outcome of ['compiled one', 'cached one'])
    for (const flags of [[], ['--no-opt'], otherNode]) expect(await start({}, flags)).toBe(outcome)
  expect(files()).toHaveLength(3)
})

test('a file that V8 rejects is replaced', async () => {
  await start({}, ['--no-opt'])
  const [foreign] = files()
  await start()
  const own = files().find((path) => path !== foreign)
  fs.renameSync(foreign!, own!)
  expect([await start(), await start()]).toEqual(['rejected one', 'cached one'])
})

test('nothing is kept once the flags have changed, or V8 may have dropped bytecode', async () => {
  for (const THEN of ["require('node:v8').setFlagsFromString('--no-opt')", 'process.uptime = () => 1000'])
    expect([await start({ THEN }), fs.existsSync(cacheFolder())]).toEqual(['compiled one', false])
})

test('code that is kept after V8 has dropped bytecode still runs', async () => {
  const flags = ['--expose-gc', '--stress-flush-code']
  for (const outcome of ['compiled one', 'cached one']) expect(await start({ THEN: 'gc(); gc()' }, flags)).toBe(outcome)
})

test('stack traces have the names, the file and the lines', async () => {
  writeBundle("new Error('é').stack.split('\\n', 2).join()")
  const trace = `Error: é,    at Object.named [as word] (${inInstall('bundle.cjs')}:2:42)`
  expect([await start(), await start()]).toEqual([`compiled ${trace}`, `cached ${trace}`])
})

test('a write removes the files that are a month old', async () => {
  await start()
  const [path] = files()
  for (const name of ['old', 'young']) fs.writeFileSync(join(cacheFolder(), name), '')
  fs.utimesSync(join(cacheFolder(), 'old'), 0, 0)
  await start({ USE: 'another' })
  expect(files()).toEqual([path, join(cacheFolder(), 'young')])
})

describe('there is no cache', () => {
  test.each(['NODE_DISABLE_COMPILE_CACHE', 'NODE_V8_COVERAGE'])('with %s', async (name) => {
    await start()
    expect(await start({ [name]: name === 'NODE_V8_COVERAGE' ? join(folder, 'coverage') : '1' })).toBe('compiled one')
  })

  test('without a home, which is not made', async () => {
    const HOME = join(folder, 'home')
    expect([await start({ XDG_CACHE_HOME: '', HOME }), fs.existsSync(HOME)]).toEqual(['compiled one', false])
  })

  test.each<[string, () => void]>([
    ['its folder', () => fs.chmodSync(cacheFolder(), 0o770)],
    ['the folder of all caches, even if it is sticky', () => fs.chmodSync(caches, 0o1777)],
    ['a folder above', () => fs.chmodSync(folder, 0o777)],
  ])('if others can write to %s', async (_, open) => {
    await start()
    const before = inodes()
    open()
    expect([await start(), inodes()]).toEqual(['compiled one', before])
  })

  test('if its folder is a link', async () => {
    await start()
    fs.renameSync(cacheFolder(), join(folder, 'elsewhere'))
    fs.symlinkSync(join(folder, 'elsewhere'), cacheFolder())
    expect(await start()).toBe('compiled one')
  })
})

test.runIf(isRoot)('a user of a read-only install has a cache, which root neither reads nor writes', async () => {
  for (const path of [folder, inInstall('')]) fs.chmodSync(path, 0o755)
  fs.mkdirSync(caches, 0o755)
  fs.chownSync(caches, NOBODY, NOBODY)
  const asUser = { AS_USER: `${NOBODY}` }
  expect([await start(asUser), await start(asUser)]).toEqual(['compiled one', 'cached one'])
  const before = inodes()
  expect([await start(), inodes()]).toEqual(['compiled one', before])
  fs.chownSync(caches, 0, 0)
  expect([await start(), inodes()]).toEqual(['compiled one', before])
})

describe('the package', () => {
  async function outcomesOf(words: readonly string[]): Promise<string[]> {
    const command = [process.execPath, '-r', inInstall('watch.cjs'), ...words]
    const output = await runToEnd(command, { cwd: ROOT, env: { XDG_CACHE_HOME: caches } })
    return [...new Set(output.match(/\b(compiled|rejected|cached)\b/g))]
  }

  test('the second start of the command compiles no bundle, and neither does its shard', async () => {
    const settings = { 'log.dirs': join(folder, 'data'), listeners: 'PLAINTEXT://127.0.0.1:0' }
    const words = millraceCommand(['start', '--until-stdin-ends'], settings).slice(1)
    expect([await outcomesOf(words), await outcomesOf(words)]).toEqual([['compiled'], ['cached']])
    expect(files().join()).toContain('shard-worker')
  })

  test("a client writes no cache, and a broker leaves Node's own cache off", async () => {
    await outcomesOf(['-e', "require('millrace/client')"])
    expect(fs.existsSync(caches)).toBe(false)
    const program = `
      import assert from 'node:assert'
      import { getCompileCacheDir } from 'node:module'
      import { EngineError } from 'millrace/client'
      import * as millrace from 'millrace'
      await (await millrace.Broker.start({ memory: true })).close()
      assert.equal(getCompileCacheDir(), undefined)
      assert.equal(millrace.EngineError, EngineError)`
    const words = ['--input-type=module', '-e', program]
    expect([await outcomesOf(words), await outcomesOf(words)]).toEqual([['compiled'], ['cached']])
  })
})
