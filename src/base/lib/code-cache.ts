// Runs the package's bundles from the bytecode that an earlier run has compiled. Node's own compile cache would apply
// to all modules of the process, and lacks the functions that V8 compiles only at their first call.
//
// Thread: each has its own copy of this module, which all its bundles share: see rolldown.config.ts.
// Invariant: a cache that is missing, foreign, stale or damaged costs only time.
import { isAscii } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { Module } from 'node:module'
import { dirname, resolve } from 'node:path'
import { runInThisContext, Script } from 'node:vm'
import { CodeFile } from './code-file.ts'
import { requireFrom } from './libraries.ts'
import { otherRuntime } from './platform.ts'

/** V8 drops the bytecode of functions that rest. After this time a script may have less than its file. */
const FRESH_SECONDS = 30

/** It has no line of its own, so stack traces have the file's line numbers. */
const OPENING = Buffer.from('(function (exports, require, module, __filename, __dirname) {')
const CLOSING = Buffer.from('\n})')

interface Bundle {
  readonly script: Script
  readonly file: CodeFile
  readonly loadedAtSeconds: number
  /** The file has the functions of these uses. */
  readonly uses: Set<string>
}

const bundles: Bundle[] = []

/**
 * Works like `require` for a relative path of a CommonJS bundle, and for the bundles that it requires. Returns
 * undefined if the caller must use its own `require`: Node has not loaded it, but a bundler or a test runner.
 */
export function requireCached(caller: object, path: string): unknown {
  if (!(caller instanceof Module) || otherRuntime !== undefined) return undefined
  if (runInThisContext('Object') !== Object) return undefined
  return load(resolve(dirname(caller.filename), path))
}

/**
 * Saves what this thread has compiled so far, unless the cache has had this use already. Saving blocks the thread.
 * Nothing else writes to the cache.
 */
export function keepCompiledCode(use: string): void {
  for (const { script, file, loadedAtSeconds, uses } of bundles) {
    if (uses.has(use) || process.uptime() - loadedAtSeconds > FRESH_SECONDS) continue
    file.write([...uses.add(use)], () => script.createCachedData())
  }
}

function load(path: string): unknown {
  const require = requireFrom(path)
  if (path in require.cache) return require(path)
  const source = readFileSync(path)
  const file = CodeFile.of(path, source)
  const kept = file?.read()
  const wrapped = Buffer.concat([OPENING, source, CLOSING])
  // A long text in Latin-1 stays outside of the heap, where it would cause a collection.
  const text = wrapped.toString(isAscii(source) ? 'latin1' : 'utf8')
  const script = new Script(text, { filename: path, cachedData: kept?.code })
  const uses = new Set(script.cachedDataRejected ? [] : kept?.uses)
  if (file !== null) bundles.push({ script, file, loadedAtSeconds: process.uptime(), uses })

  const folder = dirname(path)
  const requireInside = (name: string) => (name.startsWith('.') ? load(resolve(folder, name)) : require(name))
  const module = Object.assign(new Module(path), { filename: path })
  require.cache[path] = module
  try {
    script.runInThisContext({ displayErrors: false })(module.exports, requireInside, module, path, folder)
  } catch (error) {
    delete require.cache[path]
    throw error
  }
  module.loaded = true
  return module.exports
}
