// The restrictions under which a broker runs, and the command that imposes them with unshare, setpriv and filter.c.
import { execFileSync } from 'node:child_process'
import { chownSync, mkdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Sandbox } from '../../verify/kubernetes/sandbox.ts'

export type ErrorName = keyof typeof constants.errno

const DEVICES = 'null zero full random urandom tty'

export class Confinement {
  readonly sandbox: Sandbox
  /** The data directory, as the test sees it. */
  readonly data: string
  /** The command that starts the broker, and the settings file that it reads. */
  start: readonly string[] = []
  settingsPath = ''
  workingDirectory = '/'
  userId = 0
  /** Flags of setpriv. */
  readonly privileges: string[] = []
  /** The rules that allow calls, by the name of the call. filter.c has their syntax. */
  readonly allowed = new Map<string, readonly string[]>()
  /** The error of a refused call, unless `errors` has another. */
  error: ErrorName | null = null
  readonly errors = new Map<string, ErrorName>()

  constructor(directory: string) {
    this.data = join(directory, 'data')
    mkdirSync(this.data)
    this.sandbox = new Sandbox(join(directory, 'root'), [], 'broker')
    // With every name in this file, the broker asks no name server. The C library sorts two addresses by netlink.
    this.sandbox.write('/etc/hosts', '127.0.0.1 broker.test broker localhost\n::1 broker.test broker\n')
    const filter = join(directory, 'filter')
    execFileSync('cc', ['-o', filter, fileURLToPath(new URL('./filter.c', import.meta.url)), '-lseccomp'])
    this.sandbox.write('/usr/local/bin/filter', readFileSync(filter))
  }

  runAs(userId: number, groupId: number): void {
    this.userId = userId
    this.privileges.push(`--reuid=${userId}`, `--regid=${groupId}`, '--clear-groups')
    chownSync(this.data, userId, groupId)
  }

  dropCapabilities(): void {
    this.privileges.push('--bounding-set=-all', '--inh-caps=-all')
  }

  allow(calls: readonly string[]): void {
    for (const call of calls) this.allowed.set(call, [call])
  }

  refuse(calls: readonly string[], error?: ErrorName): void {
    for (const call of calls) {
      this.allowed.delete(call)
      if (error !== undefined) this.errors.set(call, error)
    }
  }

  /** From now on the call is refused unless the masked argument has one of the values. */
  narrow(call: string, argument: number, mask: number, values: readonly number[], error: ErrorName = 'EPERM'): void {
    if (!this.allowed.has(call)) return
    const rules = values.map((value) => `${call}:${argument}:${mask}:${value}`)
    this.allowed.set(call, rules)
    this.errors.set(call, error)
  }

  makeReadOnly(...paths: string[]): void {
    for (const path of paths)
      this.sandbox.setUp(`if [ -e ${path} ]; then mount --rbind ${path} ${path}; ${remountBelow(path)}; fi`)
  }

  /** Covers each directory that exists with an empty one. */
  cover(options: string, ...paths: string[]): void {
    for (const path of paths)
      this.sandbox.setUp(`if [ -d ${path} ]; then mount -t tmpfs -o ${options} tmpfs ${path}; fi`)
  }

  /** Leaves only the pseudo devices and an empty /dev/shm. */
  hideDevices(): void {
    const staging = `${this.data}-devices`
    mkdirSync(staging)
    this.sandbox.setUp(
      `mount -t tmpfs -o mode=755 tmpfs '${staging}'`,
      `(cd /dev; cp -a ${DEVICES} '${staging}')`,
      `mkdir -m 1777 '${staging}/shm'`,
      `mount --no-mtab --move '${staging}' /dev`,
    )
  }

  command(words: readonly string[]): string[] {
    if (this.error === null) throw new Error('a call that the filter lacks would kill the broker')
    const errors = Array.from(this.errors, ([call, error]) => `${call}=${constants.errno[error]}`)
    const rules = [...this.allowed.values(), errors].flat()
    return this.sandbox.command([
      ...['setpriv', ...this.privileges],
      ...['env', '-i', '-C', this.workingDirectory, 'PATH=/usr/local/bin:/usr/bin:/bin'],
      ...['filter', `${constants.errno[this.error]}`, ...rules, '--'],
      ...words,
    ])
  }
}

/** With `bind`, only the mounts of the sandbox change, and not the filesystems. */
function remountBelow(path: string): string {
  return `for each in $(findmnt -Rnro TARGET ${path} | sort -u); do mount -o remount,bind,ro $each; done`
}

/** Returns the names of the calls that the filter has refused. */
export function refusalsIn(log: string): string[] {
  return [...new Set(log.match(/(?<=refused: )\w+/g))]
}
