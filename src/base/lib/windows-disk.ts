// Keeps the promises of `Disk` on Windows, so that no other code has to know that system's rules for files.
//
// | Windows                                                | This disk                                              |
// |--------------------------------------------------------|--------------------------------------------------------|
// | flushes only a file that is open for writing           | opens the file once more for the flush                 |
// | may keep the name of a removed file while it is open   | renames the file out of the way before it removes it   |
// | replaces no open file, renames no folder with one      | waits, or moves one file at a time under a note        |
// | lets virus scanners and indexers block a file a moment | tries again                                            |
// | has no fsync of a directory, and no modes              | relies on the journal of NTFS, and on inherited rights |
//
// Node gives Windows every path with the prefix \\?\, so the limit of 260 characters and the reserved names, such as
// AUX, do not apply. For letter case, see letter-case.ts, and for locks, directory-lock.ts.
import { randomUUID } from 'node:crypto'
import { lstat, rmdir } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { type Disk, DiskError, type DiskFile, type OpenMode } from './env.ts'
import { readSmallFile } from './files.ts'
import { attempt, codeOf, diskError } from './real-file.ts'
import { setTimeout } from './timers.ts'
import { withFile } from './with-file.ts'

/**
 * Only a data directory has this file. It is the home of the two kinds of files below, which `list` hides. No topic's
 * name has a tilde.
 */
const MARK_OF_HOME = 'meta.properties'
/** A file has this name from its removal until its last descriptor is closed. */
const REMOVED = '.millrace~removed-'
/** This note says what a rename that takes several steps is to achieve. */
const RENAMING = '.millrace~renaming-'

/** Windows says EPERM also for a missing right, so that error is only reported after the wait. */
const IN_USE = ['EPERM', 'EBUSY', 'ENOTEMPTY']
/** This was chosen, not measured: our own readers of small files need milliseconds, and a scanner may need seconds. */
const PATIENCE_MS = 10_000
/** The pauses double up to this. */
const PAUSE_MS_MAX = 100

/** `disk` makes the system's calls. */
export function onWindows(disk: Disk): Disk {
  return {
    ...disk,
    open: (path, mode) => open(disk, path, mode),
    list: (path) => list(disk, path),
    rename: (from, to) => rename(disk, from, to),
    remove: (path) => remove(disk, path),
    syncDirectory: async () => undefined,
  }
}

/** Finishes the renames and removals that a crash has interrupted. The caller has the data directory's lock. */
export async function finishChanges(disk: Disk, home: string): Promise<void> {
  for (const name of await disk.list(home)) {
    const path = join(home, name)
    // Another program may still have the file open, and it is in nobody's way.
    if (name.startsWith(REMOVED)) await disk.remove(path).catch(() => undefined)
    if (!name.startsWith(RENAMING)) continue
    // No step begins before the note is whole, and its last line ends.
    const [from, to, end] = ((await readSmallFile(disk, path)) ?? '').split('\n')
    if (end === '') await renameInSteps(disk, within(home, from!, path), within(home, to!, path))
    await patiently(() => disk.remove(path))
  }
}

async function open(disk: Disk, path: string, mode: OpenMode): Promise<DiskFile> {
  const file = await patiently(() => disk.open(path, mode), ['EBUSY'])
  if (mode === 'read') file.sync = () => flush(disk, path)
  return file
}

/** Opening a file for writing would create it, if it had gone. */
async function flush(disk: Disk, path: string): Promise<void> {
  await disk.requireWritable(path)
  const file = await open(disk, path, 'write')
  await file.sync().finally(() => file.close())
}

async function list(disk: Disk, path: string): Promise<string[]> {
  const names = await disk.list(path)
  return names.filter((name) => !name.startsWith(REMOVED) && !name.startsWith(RENAMING))
}

/**
 * A slow consumer may keep a segment open for as long as it likes, so a rename does not wait for that. Its steps leave
 * the name of a replaced segment free for a moment, which is safe because readers wait for `Segment.arrival`. The
 * readers of other files know no such gap, but are quick.
 */
async function rename(disk: Disk, from: string, to: string): Promise<void> {
  const isDirectory = (await kindOf(from)) === 'directory'
  const home = isDirectory || to.endsWith('.log') ? await homeOf(disk, to) : null
  if (home === null) return patiently(() => disk.rename(from, to))
  try {
    await disk.rename(from, to)
  } catch (error) {
    if (!hasCode(error, IN_USE)) throw error
    // As on Linux, a directory replaces only an empty one.
    if (isDirectory && (await kindOf(to)) !== null) await attempt('rename', from, () => rmdir(to))
    await renameUnderNote(disk, home, from, to)
  }
}

async function renameUnderNote(disk: Disk, home: string, from: string, to: string): Promise<void> {
  const note = join(home, `${RENAMING}${randomUUID()}`)
  const text = Buffer.from(`${relative(home, from)}\n${relative(home, to)}\n`)
  await withFile(disk, note, (file) => file.write(text, 0).then(() => file.sync()), 'write')
  await renameInSteps(disk, from, to)
  await patiently(() => disk.remove(note))
}

/** An open file can itself be renamed. Each step may be repeated after a crash. */
async function renameInSteps(disk: Disk, from: string, to: string): Promise<void> {
  const kind = await kindOf(from)
  if (kind === 'file') {
    await remove(disk, to)
    await patiently(() => disk.rename(from, to))
  } else if (kind === 'directory') {
    await disk.makeDirectory(to)
    for (const name of await list(disk, from)) await renameInSteps(disk, `${from}/${name}`, `${to}/${name}`)
    await patiently(() => attempt('rename', from, () => rmdir(from)))
  }
}

async function remove(disk: Disk, path: string): Promise<void> {
  const kind = await kindOf(path)
  if (kind === null) return
  if (kind === 'directory') {
    for (const name of await list(disk, path)) await remove(disk, `${path}/${name}`)
    return patiently(() => disk.remove(path))
  }
  const aside = join((await homeOf(disk, path)) ?? dirname(path), `${REMOVED}${randomUUID()}`)
  await patiently(() => disk.rename(path, aside)).catch((error) => {
    if (!hasCode(error, ['ENOENT'])) throw error
  })
  await patiently(() => disk.remove(aside))
}

/** Returns the data directory that has the file or its folder, or null. That one is never renamed or removed. */
async function homeOf(disk: Disk, path: string): Promise<string | null> {
  const folder = dirname(path)
  for (const home of [folder, dirname(folder)]) {
    if (await disk.exists(join(home, MARK_OF_HOME))) return home
  }
  return null
}

/** A link counts as a file, so that nothing follows it. Resolves to null if the path does not exist. */
async function kindOf(path: string): Promise<'file' | 'directory' | null> {
  try {
    return (await lstat(path)).isDirectory() ? 'directory' : 'file'
  } catch (error) {
    const code = codeOf(error)
    if (code === 'ENOENT' || code === 'ENOTDIR') return null
    // The file is removed already, but still open.
    if (code === 'EPERM') return 'file'
    throw diskError('stat', path, error)
  }
}

/** Returns the path that a note names. A damaged note must not reach out of its directory. */
function within(home: string, name: string, note: string): string {
  if (name === '' || name.split(/[\\/]/).some((part) => part === '.' || part === '..'))
    throw new DiskError('read', note, 'EINVAL')
  return join(home, name)
}

function hasCode(error: unknown, codes: readonly string[]): boolean {
  return error instanceof DiskError && codes.includes(error.code)
}

async function patiently<Result>(action: () => Promise<Result>, codes = IN_USE): Promise<Result> {
  for (let waitedMs = 0; ;) {
    try {
      return await action()
    } catch (error) {
      if (!hasCode(error, codes) || waitedMs >= PATIENCE_MS) throw error
    }
    const pauseMs = Math.min(waitedMs + 1, PAUSE_MS_MAX)
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
    waitedMs += pauseMs
  }
}
