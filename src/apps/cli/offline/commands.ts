// `millrace log`: dumps and checks the files of a stopped node, without changing them.
//
// Exit code 0: everything is intact, or the next start recovers it without loss. 1: something is corrupt.
import { stat } from 'node:fs/promises'
import type { Command } from 'commander'
import { lockDirectory } from '../../../base/lib/directory-lock.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { realDisk } from '../../../base/lib/real-env.ts'
import { showingProgress } from '../progress.ts'
import type { Terminal } from '../terminal.ts'
import { bytesBelow, countedDisk } from './counted-disk.ts'
import type { Row } from './dump-context.ts'
import type { Finding } from './finding.ts'

interface DumpOptions {
  readonly records?: boolean
  readonly json?: boolean
}

interface CheckCommandOptions {
  readonly first?: string
  readonly other?: readonly string[]
  readonly metadata?: string
  readonly json?: boolean
}

export function addLogCommands(parent: Command, terminal: Terminal): void {
  const log = parent.command('log').description('Dump and check the files of a stopped node.')
  log
    .command('dump')
    .description('Print the contents of segments, indexes, journals, checkpoints and the metadata log.')
    .argument('<path...>', 'files or directories')
    .option('-r, --records', 'also print the records of each batch')
    .option('--json', 'print one JSON object per line')
    .action((paths: string[], options: DumpOptions) => offline(terminal, () => runDump(paths, options, terminal)))
  log
    .command('check')
    .description('Check every log of a log directory for corruption. Changes nothing.')
    .argument('<directory>', 'one of log.dirs')
    .option('--first <directory>', 'the first of log.dirs, when checking another one')
    .option('--other <directory...>', 'the others of log.dirs, if a partition was moved between them')
    .option('--metadata <directory>', 'metadata.log.dir, if it is set')
    .option('--json', 'print one JSON object per line')
    .action((directory: string, options: CheckCommandOptions) =>
      offline(terminal, () => runCheck(withoutTrailingSlashes(directory), options, terminal)),
    )
}

/** Reports a failure as one line on stderr. */
async function offline(terminal: Terminal, action: () => Promise<void>): Promise<void> {
  try {
    await action()
  } catch (error) {
    terminal.writeError(`millrace: ${(error as Error).message}`)
    terminal.setExitCode(1)
  }
}

// The readers of files are loaded lazily, so that the other commands do not need the add-on.

async function runDump(paths: readonly string[], { records = false, json = false }: DumpOptions, terminal: Terminal) {
  const [{ dump }, { loadNative }] = await Promise.all([import('./dump.ts'), import('../../../base/native/load.ts')])
  const emit = (row: Row) => terminal.writeOut(json ? JSON.stringify(row) : textOf(row))
  // On a terminal the dumped lines show the progress themselves.
  await readingFiles(terminal.streams?.isShown ? {} : terminal, paths, async (disk) => {
    const context = { disk, crc32c: loadNative().crc32c, withRecords: records, emit }
    for (const path of paths) {
      const problems = await dump(context, path, (await stat(path)).isDirectory())
      for (const problem of problems) terminal.writeError(`millrace: ${problem}`)
      if (problems.length > 0) terminal.setExitCode(1)
    }
  })
}

/** Shows how many bytes of the files have been read. */
async function readingFiles(
  terminal: Pick<Terminal, 'progress'>,
  paths: readonly string[],
  read: (disk: Disk) => Promise<void>,
): Promise<void> {
  if (terminal.progress === undefined) return read(realDisk)
  const disk = countedDisk()
  const total = await bytesBelow(paths)
  await showingProgress(
    terminal,
    () => ({ done: disk.readBytes, total, unit: 'bytes' }),
    () => read(disk),
  )
}

/** Removes trailing slashes. */
function withoutTrailingSlashes(directory: string): string {
  return directory.replace(/(?<=.)\/+$/, '')
}

async function runCheck(
  directory: string,
  { first, other = [], metadata, json = false }: CheckCommandOptions,
  terminal: Terminal,
): Promise<void> {
  const [{ checkDirectory }, { loadNative }] = await Promise.all([
    import('./check.ts'),
    import('../../../base/native/load.ts'),
  ])
  if (!(await realDisk.exists(`${directory}/meta.properties`))) {
    throw new Error(`${directory} is not a log directory: it has no meta.properties`)
  }
  const native = loadNative()
  const unlock = await lockDirectory(directory, native.lockFile)
  try {
    const counts = new Map<string, number>()
    const report = (finding: Finding) => {
      const { log, verdict, detail } = finding
      counts.set(verdict, (counts.get(verdict) ?? 0) + 1)
      terminal.writeOut(json ? JSON.stringify(finding) : `${log}: ${verdict}: ${detail}`)
    }
    const firstDirectory = first === undefined ? directory : withoutTrailingSlashes(first)
    const metadataLogDir = metadata === undefined ? firstDirectory : withoutTrailingSlashes(metadata)
    const otherDirectories = other.map(withoutTrailingSlashes)
    await readingFiles(terminal, [directory], (disk) =>
      checkDirectory({ disk, directory, firstDirectory, metadataLogDir, otherDirectories, native, report }),
    )
    if (!json) terminal.writeOut(Array.from(counts, ([verdict, count]) => `${count} ${verdict}`).join(', '))
    if (counts.has('damaged')) terminal.setExitCode(1)
  } finally {
    unlock()
  }
}

/** Formats each field as `name: value`, like Kafka's dump tool. Values are escaped, so a row stays on one line. */
function textOf(row: Row): string {
  return Object.entries(row)
    .map(([name, value]) => `${name}: ${typeof value === 'string' && name === 'text' ? value : JSON.stringify(value)}`)
    .join(' ')
}
