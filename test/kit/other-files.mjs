// Imposes the rules of Windows or macOS for files on `node:fs` in this thread: see other-system.mjs.
//
// The rules of Windows and their error codes follow libuv's src/win, and `verify wine` compares them with Wine. Where
// versions differ, the stricter holds: libuv may remove an open file only when it is
// closed. Three rules that Wine lacks (test/systems/file-rules.ts), and those of macOS, have not been compared with the
// real systems or their documents.
//
// The kernel's list of this process's descriptors says what is open, so every thread counts, but no other process.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

const linux = { ...fs }
const isWindows = process.platform === 'win32'

const { O_RDWR, O_WRONLY, O_APPEND, O_DIRECT } = fs.constants
const O_EXLOCK = isWindows ? 0x1000_0000 : 0x20
const MACOS_PATH_BYTES_MAX = 1023
// biome-ignore lint/suspicious/noControlCharactersInRegex: Windows forbids them in names.
const BAD_WINDOWS_NAME = /[<>:"|?*\x00-\x1f]|[^/]{256}/
/** `statfs` gives no type on Windows, and that of APFS on macOS. */
const FILE_SYSTEM_TYPE = isWindows ? 0 : 26
/** A link to this, followed by a process id, keeps the name of a file that was removed while it was open. */
const PENDING = 'removed-but-open-in-'

function refuse(code, syscall, path) {
  throw Object.assign(new Error(`${code}: ${syscall} '${path}'`), { code, syscall, path })
}

const statusOf = (path) => attempt(() => linux.lstatSync(path, { throwIfNoEntry: false }))
const folded = (name) => (isWindows ? name : name.normalize('NFD')).toLowerCase()

function attempt(call) {
  try {
    return call()
  } catch {
    return undefined
  }
}

function openPaths(processId = process.pid) {
  const folder = `/proc/${processId}/fd`
  const descriptors = attempt(() => linux.readdirSync(folder)) ?? []
  return descriptors.flatMap((descriptor) => attempt(() => linux.readlinkSync(`${folder}/${descriptor}`)) ?? [])
}

function flagsOf(descriptor) {
  const text = attempt(() => linux.readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))
  return text === undefined ? O_RDWR : Number.parseInt(/^flags:\s*(\d+)/m.exec(text)[1], 8)
}

/** Frees the name of a removed file if it has been closed since, and says whether the name is still taken. */
function isPending(path) {
  const target = isWindows && statusOf(path)?.isSymbolicLink() ? attempt(() => linux.readlinkSync(path)) : undefined
  if (!target?.startsWith(PENDING)) return false
  if (openPaths(target.slice(PENDING.length)).includes(`${path} (deleted)`)) return true
  attempt(() => linux.unlinkSync(path))
  return false
}

/** Both systems keep the case that a name was made with, and find it in any. */
function asStored(path) {
  if (statusOf(path) !== undefined || path === '/') return path
  const folder = asStored(dirname(path))
  const name = basename(path)
  const names = attempt(() => linux.readdirSync(folder)) ?? []
  return join(folder, names.find((each) => folded(each) === folded(name)) ?? name)
}

/** Returns the path on Linux, or throws what the other system would. */
function locate(given, syscall) {
  if (typeof given !== 'string') return given
  const absolute = resolve(given)
  if (/^\/(proc|sys|dev\/shm)(\/|$)/.test(absolute)) refuse('ENOENT', syscall, given)
  if (isWindows && BAD_WINDOWS_NAME.test(absolute)) refuse('ENOENT', syscall, given)
  if (!isWindows && Buffer.byteLength(given) > MACOS_PATH_BYTES_MAX) refuse('ENAMETOOLONG', syscall, given)
  const path = asStored(absolute)
  if (isPending(path)) refuse('EPERM', syscall, given)
  return path === absolute ? given : path
}

function settleNamesIn(folder) {
  const entries = isWindows ? attempt(() => linux.readdirSync(folder, { withFileTypes: true })) : []
  for (const entry of entries ?? []) if (entry.isSymbolicLink()) isPending(resolve(folder, entry.name))
}

function open(path, flags, mode) {
  if (typeof flags !== 'number') return linux.openSync(path, flags, mode)
  const locks = (flags & O_EXLOCK) !== 0
  const descriptor = linux.openSync(path, flags & ~O_DIRECT & ~O_EXLOCK, mode)
  // The lock belongs to the open file, so it outlasts the program that takes it.
  if (!locks || spawnSync('flock', ['--nonblock', '0'], { stdio: [descriptor] }).status === 0) return descriptor
  linux.closeSync(descriptor)
  return refuse(isWindows ? 'EBUSY' : 'EAGAIN', 'open', path)
}

function rename(from, given) {
  const to = locate(given, 'rename')
  const isInUse = (open) => open === resolve(to) || open.startsWith(`${resolve(from)}/`)
  if (isWindows && (statusOf(to)?.isDirectory() || openPaths().some(isInUse))) refuse('EPERM', 'rename', from)
  linux.renameSync(from, to)
}

function unlink(path) {
  const isOpen = isWindows && openPaths().includes(resolve(path))
  linux.unlinkSync(path)
  if (isOpen) linux.symlinkSync(`${PENDING}${process.pid}`, path)
}

function rmdir(path) {
  settleNamesIn(path)
  const left = attempt(() => linux.readdirSync(path)) ?? []
  if (left.length > 0) refuse('ENOTEMPTY', `rmdir, with ${left.slice(0, 5).join(', ')} left in`, path)
  linux.rmdirSync(path)
}

function rm(path, options = {}) {
  const status = statusOf(path)
  if (status === undefined || (status.isDirectory() && !options.recursive)) return linux.rmSync(path, options)
  if (!status.isDirectory()) return unlink(path)
  settleNamesIn(path)
  for (const name of linux.readdirSync(path)) rm(locate(join(path, name), 'rm'), options)
  return rmdir(path)
}

/** These look at what is open, and act, in one step. */
const WHOLE_CALLS = {
  rename,
  unlink,
  rmdir,
  rm,
  statfs: (path) => Object.assign(linux.statfsSync(path), { type: FILE_SYSTEM_TYPE }),
  exists: (path) => linux.existsSync(path),
}

/** Each takes the arguments of a call and returns those for Linux, or throws. */
const CHECKS = {
  close: (descriptor) => [descriptor],
  fsync: (descriptor) => requireRight(descriptor, 'fsync'),
  fdatasync: (descriptor) => requireRight(descriptor, 'fdatasync'),
  ftruncate: (descriptor, ...rest) => [...requireRight(descriptor, 'ftruncate'), ...rest],
  readdir(given, ...rest) {
    const path = locate(given, 'scandir')
    settleNamesIn(path)
    return [path, ...rest]
  },
  // Only administrators may make links.
  symlink: (target, path, ...rest) => (isWindows ? refuse('EPERM', 'symlink', path) : [target, path, ...rest]),
}
const WITH_A_PATH = 'access appendFile chmod lstat mkdir mkdtemp open readFile readlink stat truncate writeFile'
for (const name of [...WITH_A_PATH.split(' '), ...Object.keys(WHOLE_CALLS)]) {
  CHECKS[name] = (path, ...rest) => [locate(path, name), ...rest]
}

/** Windows flushes and cuts only a file that is open for writing, and cuts none that is open for appending. */
function requireRight(descriptor, syscall) {
  const flags = isWindows ? flagsOf(descriptor) : O_RDWR
  const mayWrite = (flags & (O_WRONLY | O_RDWR)) !== 0 && !(syscall === 'ftruncate' && (flags & O_APPEND) !== 0)
  return mayWrite ? [descriptor] : refuse('EPERM', syscall, descriptor)
}

function replaceCalls(name, check, whole) {
  const blocking = (...given) => (whole ?? linux[`${name}Sync`])(...check(...given))
  fs[`${name}Sync`] = name === 'exists' ? (path) => attempt(() => blocking(path)) ?? false : blocking
  if (name === 'exists') return

  fs[name] = (...given) => {
    const callback = given.pop()
    try {
      if (whole === undefined) linux[name](...check(...given), callback)
      else setImmediate(callback, null, blocking(...given))
    } catch (error) {
      setImmediate(callback, error)
    }
  }
  // A handle of `fs.promises` cannot be made from a descriptor.
  const promised = fs.promises[name]
  const isWhole = whole !== undefined && name !== 'open'
  if (promised) fs.promises[name] = async (...given) => (isWhole ? blocking(...given) : promised(...check(...given)))
}

/**
 * A test's crash terminates threads, and Node then closes their descriptors as the end of a process would. It misses
 * one whose open or close waits in its thread pool, so neither goes there.
 */
const OF_DESCRIPTORS = { open, close: linux.closeSync }

const { setImmediate } = globalThis
for (const [name, check] of Object.entries(CHECKS)) replaceCalls(name, check, OF_DESCRIPTORS[name] ?? WHOLE_CALLS[name])
