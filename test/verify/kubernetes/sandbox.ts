// The files and the host name that a pod, a service or a client sees.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { ROOT } from '../lib/verify.ts'

/** The sandbox can add files below these folders of the machine. */
const OVERLAYS = ['/etc', '/var/lib', '/usr/local/bin']
const PACKAGE = '/var/lib/millrace-package'
/** They are mounted one by one, because the clone's own folder may be closed to other users. */
const PACKAGE_FOLDERS = ['build', 'dist', 'node_modules']
/** Node.js may be installed in a home directory, which the sandbox's user cannot enter. Its libraries come along. */
const NODE_FOLDER = '/var/lib/millrace-node'

export class Sandbox {
  readonly #directory: string
  readonly #prefix: readonly string[]
  readonly #setup: string[]

  /** `prefix` runs a command in a network namespace. */
  constructor(directory: string, prefix: readonly string[], hostName: string) {
    this.#directory = directory
    this.#prefix = prefix
    const overlays = OVERLAYS.map(
      (path) => `mount -t overlay overlay -o 'lowerdir=${directory}${path}:${path}' ${path}`,
    )
    this.#setup = ['set -e', `hostname ${hostName}`, ...overlays]
    for (const folder of PACKAGE_FOLDERS) this.mount(join(ROOT, folder), join(PACKAGE, folder), true)
    this.write(join(PACKAGE, 'package.json'), readFileSync(join(ROOT, 'package.json')))
    this.mount(dirname(dirname(process.execPath)), NODE_FOLDER, true)
    const node = join(NODE_FOLDER, basename(dirname(process.execPath)), basename(process.execPath))
    const millrace = `#!/bin/sh\nexec '${node}' ${PACKAGE}/dist/cli/millrace.js "$@"\n`
    this.write('/usr/local/bin/millrace', millrace)
  }

  write(path: string, contents: string | Uint8Array): void {
    mkdirSync(dirname(join(this.#directory, path)), { recursive: true })
    writeFileSync(join(this.#directory, path), contents, { mode: 0o755 })
  }

  mount(source: string, path: string, isReadOnly: boolean): void {
    mkdirSync(join(this.#directory, path), { recursive: true })
    this.#setup.push(`mount --bind ${isReadOnly ? '-o ro' : ''} '${source}' '${path}'`)
  }

  link(path: string, target: string): void {
    symlinkSync(target, join(this.#directory, path))
  }

  /** Adds lines for the shell that sets up the mounts, as root. */
  setUp(...lines: string[]): void {
    this.#setup.push(...lines)
  }

  /** With `bind`, only the mounts of this sandbox change, and not the filesystems. */
  makeRootReadOnly(): void {
    this.#setup.push('for path in / /tmp; do if mountpoint -q $path; then mount -o remount,bind,ro $path; fi; done')
  }

  command(words: readonly string[]): string[] {
    const script = [...this.#setup, 'exec "$@"'].join('\n')
    return [...this.#prefix, 'unshare', '--uts', '--mount', 'sh', '-c', script, 'sandbox', ...words]
  }
}
