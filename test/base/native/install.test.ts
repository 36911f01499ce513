// Which add-on a program gets, and how one is built where none loads.
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import lock from '../../../package-lock.json' with { type: 'json' }
import { isFresh } from '../../../src/apps/cli/addon/compile.ts'
import { addonPath, builtPath, libraryOf, prebuiltPath } from '../../../src/base/native/addon-path.ts'

const repository = join(import.meta.dirname, '../../..')

/** An installed package, as far as its add-on goes. */
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'millrace-install-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

function put(path: string, content: string | Buffer = ''): string {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
  return path
}

/** Just enough of an ELF program to name its loader. Tools that patch a program move that part to its end. */
function programOf(loader: string, at = 100_000): Buffer {
  const program = Buffer.alloc(at + 200)
  program.write('\x7fELF')
  program.writeBigInt64LE(BigInt(at), 32)
  program.writeUInt16LE(56, 54)
  program.writeUInt16LE(2, 56)
  program.writeUInt32LE(1, at)
  program.writeUInt32LE(3, at + 56)
  program.writeBigInt64LE(BigInt(at + 120), at + 64)
  program.write(loader, at + 120)
  return program
}

describe('which add-on', () => {
  test('MILLRACE_ADDON comes first, then the one built here, then the prebuilt one', () => {
    const built = join(folder, 'build/Release/millrace.node')
    expect(addonPath({}, folder)).toBe(built)
    const prebuilt = put(prebuiltPath(folder))
    expect(addonPath({}, folder)).toBe(prebuilt)
    put(built)
    expect(addonPath({}, folder)).toBe(built)
    expect(addonPath({ MILLRACE_ADDON: '/elsewhere.node' }, folder)).toBe('/elsewhere.node')
  })

  test('the C library is told by the loader that the program names', () => {
    expect(libraryOf(put(join(folder, 'alpine'), programOf('/lib/ld-musl-x86_64.so.1')))).toBe('musl')
    expect(libraryOf(put(join(folder, 'debian'), programOf('/lib64/ld-linux-x86-64.so.2')))).toBe('glibc')
  })
})

test('neither the package nor a dependency has what a package manager takes for an install script', () => {
  expect(Object.keys(manifest.scripts).filter((name) => /^((pre|post)?install|prepare)$/.test(name))).toEqual([])
  expect(readdirSync(repository).filter((name) => name.endsWith('.gyp'))).toEqual([])
  const scripted = Object.entries(lock.packages).filter(([, each]) => 'hasInstallScript' in each && !('dev' in each))
  expect(scripted).toEqual([])
})

test('an add-on is stale once a source is newer, in whichever folder', () => {
  const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000)
  const source = put(join(folder, 'native/net/edited.cc'))
  expect(isFresh(folder, builtPath(folder))).toBe(false)
  utimesSync(put(builtPath(folder)), 0, inHours(1))
  expect(isFresh(folder, builtPath(folder))).toBe(true)
  utimesSync(source, 0, inHours(2))
  expect(isFresh(folder, builtPath(folder))).toBe(false)
})

describe('a package without a usable add-on', () => {
  const ADVICE = "Run 'millrace build-addon'"
  /** This asks for a version of the C library that no machine has. */
  const ofNewerSystem = () =>
    Buffer.from(readFileSync(builtPath(), 'latin1').replaceAll('GLIBC_2.17\0', 'GLIBC_2.99\0'), 'latin1')

  beforeEach(() => {
    for (const path of ['package.json', 'dist/cli', 'dist/esm', 'dist/cjs', 'dist/apart', 'dist/broker', 'native'])
      cpSync(join(repository, path), join(folder, path), { recursive: true })
    mkdirSync(join(folder, 'node_modules'))
    for (const name of new Set(Object.keys(manifest.dependencies).map((each) => each.split('/')[0]!)))
      symlinkSync(join(repository, 'node_modules', name), join(folder, 'node_modules', name))
  })

  function millrace(words: string, env: NodeJS.ProcessEnv = {}) {
    const command = [join(folder, 'dist/cli/millrace.js'), ...words.split(' ')]
    return spawnSync(process.execPath, command, { cwd: folder, encoding: 'utf8', env })
  }

  const start = (env?: NodeJS.ProcessEnv) => millrace('start -o listeners=PLAINTEXT://127.0.0.1:0', env)

  /** Its node-gyp leaves these bytes as its result, or fails as on a machine without a compiler. */
  function build(result: Buffer | null, env: NodeJS.ProcessEnv = {}) {
    const script =
      result === null
        ? 'process.exit(1)'
        : `(await import('node:fs')).cpSync('${put(join(folder, 'result'), result)}', 'build/Release/millrace.node')`
    return millrace('build-addon', { npm_config_node_gyp: put(join(folder, 'node-gyp.js'), script), ...env })
  }

  test('names the cause and the command, when it has none and when its own does not load', () => {
    expect(start()).toMatchObject({ status: 1, stderr: expect.stringMatching(`is not there.*${ADVICE}`) })
    put(prebuiltPath(folder), ofNewerSystem())
    expect(start()).toMatchObject({ status: 1, stderr: expect.stringMatching(`GLIBC_2.99' not found.*${ADVICE}`) })
  })

  test('gets from the command the add-on that it then loads', () => {
    put(prebuiltPath(folder), ofNewerSystem())
    expect(build(readFileSync(builtPath()))).toMatchObject({ status: 0, stdout: `built ${builtPath(folder)}\n` })
    const program = "await (await (await import('millrace')).Broker.start({ memory: true })).close()"
    const options = { cwd: folder, encoding: 'utf8', env: {} } as const
    expect(spawnSync(process.execPath, ['-e', program], options)).toMatchObject({ status: 0, stderr: '' })
  })

  test('is told what the command needs when that fails, and keeps its former add-on', () => {
    put(builtPath(folder), 'former')
    const { status, stderr } = build(null)
    expect(status).toBe(1)
    for (const way of ['apt-get install', 'apk add', 'MILLRACE_NATIVE=off']) expect(stderr).toContain(way)
    expect(readdirSync(dirname(builtPath(folder)))).toEqual(['millrace.node'])
    expect(readFileSync(builtPath(folder), 'utf8')).toBe('former')
  })

  test('is not told of a success when the result does not load', () => {
    expect(build(ofNewerSystem())).toMatchObject({ status: 1, stdout: '' })
  })

  test('is not sent to the command when MILLRACE_ADDON names another file', () => {
    const env = { MILLRACE_ADDON: join(folder, 'other.node') }
    expect(start(env).stderr).toContain('MILLRACE_ADDON names it')
    expect(build(readFileSync(builtPath()), env).status).toBe(1)
    expect(existsSync(builtPath(folder))).toBe(false)
  })
})
