// The files and the host name that a pod or a client sees.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ROOT } from '../lib/verify.ts'

/** The sandbox can add files below these folders of the machine. */
const OVERLAYS = ['/etc', '/var/lib', '/usr/local/bin']
const PACKAGE = '/var/lib/millrace-package'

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
    this.mount(ROOT, PACKAGE, true)
    const millrace = `#!/bin/sh\nexec '${process.execPath}' ${PACKAGE}/dist/cli/millrace.js "$@"\n`
    this.write('/usr/local/bin/millrace', millrace)
  }

  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.#directory, path)), { recursive: true })
    writeFileSync(join(this.#directory, path), text, { mode: 0o755 })
  }

  mount(source: string, path: string, isReadOnly: boolean): void {
    mkdirSync(join(this.#directory, path), { recursive: true })
    this.#setup.push(`mount --bind ${isReadOnly ? '-o ro' : ''} '${source}' '${path}'`)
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
