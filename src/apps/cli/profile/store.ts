// Finds the profiles: `default` is client.properties in the user's folder of configs, and the others are in profiles/
// beside it.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { InputError } from '../terminal.ts'

export const DEFAULT_PROFILE = 'default'
/** A name has no dot and no slash, which sets it apart from most paths. */
const NAME = /^\w[\w-]{0,63}$/
const EXTENSION = '.properties'

export class ProfileStore {
  readonly #folder: string
  readonly #variable: string | undefined

  constructor({ XDG_CONFIG_HOME, MILLRACE_PROFILE }: NodeJS.ProcessEnv) {
    this.#folder = join(XDG_CONFIG_HOME || join(homeOrRoot(), '.config'), 'millrace')
    this.#variable = MILLRACE_PROFILE || undefined
  }

  /** This file has the name that `millrace profile use` chose. */
  get choicePath(): string {
    return join(this.#folder, 'current-profile')
  }

  get chosen(): string {
    return existsSync(this.choicePath) ? readFileSync(this.choicePath, 'utf8').trim() : DEFAULT_PROFILE
  }

  /** `profile use` or the variable has made a profile the current one. The default applies without a choice. */
  get hasChoice(): boolean {
    return (this.#variable ?? this.chosen) !== DEFAULT_PROFILE
  }

  get names(): string[] {
    const folder = join(this.#folder, 'profiles')
    const files = existsSync(folder) ? readdirSync(folder) : []
    const names = files.filter((file) => file.endsWith(EXTENSION)).map((file) => file.slice(0, -EXTENSION.length))
    return [...new Set([DEFAULT_PROFILE, ...names.sort()])].filter(
      (name) => NAME.test(name) && existsSync(this.pathOf(name)),
    )
  }

  pathOf(name: string): string {
    if (!NAME.test(name))
      throw new InputError(`${JSON.stringify(name)} is no name of a profile: it has letters, digits, "_" and "-"`)
    return join(this.#folder, name === DEFAULT_PROFILE ? `client${EXTENSION}` : `profiles/${name}${EXTENSION}`)
  }

  /** Throws if there is no such profile. */
  find(name: string): string {
    if (existsSync(this.pathOf(name))) return this.pathOf(name)
    throw new InputError(
      `there is no profile ${name}: ${this.names.length === 0 ? 'none has been added' : `there are ${this.names.join(', ')}`}`,
    )
  }

  /**
   * Returns the profile that applies without `--profile`, or null if none is set up. A named one that is missing is an
   * error.
   */
  current(): { readonly path: string; readonly isNamed: boolean } | null {
    const name = this.#variable ?? this.chosen
    if (this.#variable !== undefined && this.#isPath(name)) return { path: name, isNamed: false }
    if (name !== DEFAULT_PROFILE) return { path: this.find(name), isNamed: true }
    return existsSync(this.pathOf(name)) ? { path: this.pathOf(name), isNamed: false } : null
  }

  #isPath(text: string): boolean {
    if (!NAME.test(text)) return true
    const isFile = statSync(text, { throwIfNoEntry: false })?.isDirectory() === false
    if (isFile && existsSync(this.pathOf(text)))
      throw new InputError(
        `MILLRACE_PROFILE=${text} names both a file and a profile: write ./${text}, or use --profile`,
      )
    return isFile
  }
}

/** A container may run as a user without a name or a home. That user has no profiles. */
function homeOrRoot(): string {
  try {
    return homedir()
  } catch {
    return '/'
  }
}
