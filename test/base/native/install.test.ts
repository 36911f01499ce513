// Which add-on a program gets, and what an install does for it.
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { addonPath, libraryOf, prebuiltPath } from '../../../src/base/native/addon-path.ts'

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

describe('the install', () => {
  const repository = join(import.meta.dirname, '../../..')

  function install(environment: NodeJS.ProcessEnv = {}) {
    for (const path of ['scripts/build-native.mjs', 'scripts/node-gyp.mjs', 'scripts/node-headers.mjs', 'native']) {
      cpSync(join(repository, path), join(folder, path), { recursive: true })
    }
    cpSync(join(repository, 'binding.gyp'), join(folder, 'binding.gyp'))
    cpSync(join(repository, 'dist/esm'), join(folder, 'dist/esm'), { recursive: true })
    put(join(folder, 'package.json'), '{ "name": "millrace", "type": "module" }')
    // A node-gyp that fails, as on a machine without a compiler.
    const nodeGyp = put(join(folder, 'node-gyp.js'), 'console.log("compiles"); process.exit(1)')
    const program = [join(folder, 'scripts/build-native.mjs')]
    const env = { npm_config_node_gyp: nodeGyp, ...environment }
    return spawnSync(process.execPath, program, { encoding: 'utf8', env })
  }

  test('compiles nothing when the package has an add-on for this machine, or none is wanted', () => {
    expect(install({ MILLRACE_NATIVE: 'off' })).toMatchObject({ status: 0, stdout: '', stderr: '' })
    cpSync(addonPath({}, repository), prebuiltPath(folder))
    expect(install()).toMatchObject({ status: 0, stdout: '', stderr: '' })
  })

  test('compiles when the add-on of the package does not load on this machine', () => {
    put(prebuiltPath(folder))
    expect(install().stdout).toBe('compiles\n')
  })

  test('compiles again only when a source is newer than the add-on, in whichever folder', () => {
    const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000)
    utimesSync(put(join(folder, 'build/Release/millrace.node')), 0, inHours(1))
    expect(install()).toMatchObject({ status: 0, stdout: '' })
    utimesSync(put(join(folder, 'native/net/edited.cc')), 0, inHours(2))
    expect(install().stdout).toBe('compiles\n')
  })

  test('compiles on other machines, and says what to do when it cannot', () => {
    const { status, stdout, stderr } = install()
    expect(stdout).toBe('compiles\n')
    expect(status).toBe(1)
    for (const way of [
      'apt-get install',
      'apk add',
      'npm rebuild millrace',
      'pnpm approve-builds',
      'MILLRACE_NATIVE=off',
    ]) {
      expect(stderr).toContain(way)
    }
  })
})
