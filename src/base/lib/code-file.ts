// The file that keeps a bundle's bytecode, in the user's cache folder.
//
//   checksum: 4 bytes | length of the uses: 4 bytes | uses: JSON | V8's data
//
// V8 trusts its data, and compares only the length of the source. So the checksum covers the bundle's path and text and
// the rest of the file, and no other user may be able to replace the file or a folder above it.
import * as fs from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { cachedDataVersionTag } from 'node:v8'
import { crc32 } from 'node:zlib'

const HEADER_BYTES = 8
/** Removed installs and earlier Nodes leave files behind. One that is still in use is only written again. */
const AGE_MS_MAX = 30 * 24 * 3600 * 1000
const WRITABLE_BY_OTHERS = 0o022
const STICKY = 0o1000

export interface KeptCode {
  readonly uses: readonly string[]
  readonly code: Buffer
}

/** It is null if this thread has no cache. */
let folder: string | null | undefined

export class CodeFile {
  readonly #path: string
  readonly #sourceChecksum: number
  /** It stands for V8's version, its flags and the CPU's features. */
  readonly #tag = cachedDataVersionTag()

  private constructor(folder: string, bundle: string, source: Buffer) {
    const install = crc32(bundle)
    this.#path = join(folder, `${basename(bundle)}-${install}-${process.version}-${process.arch}-${this.#tag}`)
    this.#sourceChecksum = crc32(source, install)
  }

  /** Returns null if the cache is off, or has no safe place. */
  static of(bundle: string, source: Buffer): CodeFile | null {
    if (folder === undefined) folder = attempt(findFolder)
    return folder === null ? null : new CodeFile(folder, bundle, source)
  }

  read(): KeptCode | null {
    return attempt(() => {
      if (!isPrivate(dirname(this.#path))) return null
      const bytes = fs.readFileSync(this.#path)
      if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(4), this.#sourceChecksum)) return null
      const codeAt = HEADER_BYTES + bytes.readUInt32LE(4)
      return { uses: JSON.parse(bytes.toString('utf8', HEADER_BYTES, codeAt)), code: bytes.subarray(codeAt) }
    })
  }

  /** The last of several writers wins. `makeCode` is slow, so it is called only if the folder takes a file. */
  write(uses: readonly string[], makeCode: () => Buffer): void {
    // The program has changed V8's flags since this bundle was compiled, and V8 would label the code with the new ones.
    if (cachedDataVersionTag() !== this.#tag) return
    const folder = dirname(this.#path)
    const partial = `${this.#path}.${crypto.randomUUID()}`
    attempt(() => {
      // A missing home is not made, since such a user is meant to have none.
      for (const each of [dirname(folder), folder]) attempt(() => fs.mkdirSync(each, 0o700))
      if (!isPrivate(folder)) return
      fs.writeFileSync(partial, '', { flag: 'wx', mode: 0o600 })
      try {
        removeOlder(folder, fs.statSync(partial).mtimeMs - AGE_MS_MAX)
        fs.writeFileSync(partial, this.#encode({ uses, code: makeCode() }))
        fs.renameSync(partial, this.#path)
      } finally {
        fs.rmSync(partial, { force: true })
      }
    })
  }

  #encode({ uses, code }: KeptCode): Buffer {
    const text = Buffer.from(JSON.stringify(uses))
    const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES), text, code])
    bytes.writeUInt32LE(text.length, 4)
    bytes.writeUInt32LE(crc32(bytes.subarray(4), this.#sourceChecksum), 0)
    return bytes
  }
}

function findFolder(): string | null {
  const { XDG_CACHE_HOME, NODE_DISABLE_COMPILE_CACHE, NODE_V8_COVERAGE } = process.env
  // Windows has no owners and modes to go by. Cached functions would lack the counters of coverage.
  if (process.geteuid === undefined || NODE_DISABLE_COMPILE_CACHE || NODE_V8_COVERAGE) return null
  const caches = XDG_CACHE_HOME || join(homedir(), '.cache')
  if (!isAbsolute(caches)) return null
  const isThere = fs.existsSync(caches)
  const existing = fs.realpathSync.native(isThere ? caches : dirname(caches))
  return isGuarded(existing) ? join(existing, isThere ? '' : basename(caches), 'millrace-code') : null
}

/** Returns whether only this user and root can add to the folder, or move it or a folder above it. */
function isGuarded(path: string, isAbove = false): boolean {
  const { uid, mode } = fs.lstatSync(path)
  if (uid !== 0 && uid !== process.geteuid!()) return false
  if (mode & WRITABLE_BY_OTHERS && !(isAbove && mode & STICKY)) return false
  return path === dirname(path) || isGuarded(dirname(path), true)
}

function isPrivate(path: string): boolean {
  const stats = fs.lstatSync(path)
  return stats.isDirectory() && stats.uid === process.geteuid!() && (stats.mode & WRITABLE_BY_OTHERS) === 0
}

function removeOlder(folder: string, limitMs: number): void {
  for (const path of fs.readdirSync(folder).map((name) => join(folder, name)))
    attempt(() => fs.lstatSync(path).mtimeMs < limitMs && fs.unlinkSync(path))
}

/** No failure of the cache is one of the program. */
function attempt<Result>(work: () => Result): Result | null {
  try {
    return work()
  } catch {
    return null
  }
}
