// Defines the options that the subcommands of `millrace tier` and `millrace state` get from commands.ts, and has the
// helpers that interpret them. Each subcommand declares only some of the flags, so all of them are optional here. It
// runs on the command's main thread.

import { InputError } from '../../../apps/cli/terminal.ts'
import { loadSettings, type Settings } from '../../../base/config/settings.ts'
import type { StatePart } from '../service/backup/state.ts'

/** The parser of the command line derives these names from the flags: `--accept-loss` becomes `acceptLoss`. */
export interface TierFlags {
  /** Each entry is a `key=value` that replaces a setting of the settings file. */
  readonly override?: string[]
  /** `topic`, `folder` and `all` select folders of the store. A folder has the objects of one tiered topic. */
  readonly topic?: string
  readonly folder?: string
  readonly all?: boolean
  /** A restore copies the folder, and gives the copy this topic name. */
  readonly as?: string
  /** A restore uses the saved state of this name instead of the newest one. */
  readonly state?: string
  readonly skip?: StatePart[]
  /** The objects are checked only for their existence and length, and their records are not downloaded. */
  readonly quick?: boolean
  /** A repair or a restore may give up the records that the store has lost. */
  readonly acceptLoss?: boolean
  /** A restore ignores the heartbeats of the old cluster, and a removal ignores that its topic was not deleted. */
  readonly force?: boolean
  /** `resume` goes on although records will be deleted. */
  readonly yes?: boolean
  readonly dryRun?: boolean
  readonly replicationFactor?: number
}

export interface TierOptions extends TierFlags {
  /** This is the path of a broker's server.properties, which names the store and has the secret of the state. */
  readonly settingsFile: string | undefined
  /** Prints a line on stderr at once, to explain a long wait. All other output is printed when the command ends. */
  notify(line: string): void
}

/** Reads the settings as a broker does: from the file, the overrides and the environment. */
export function loadBrokerSettings({ settingsFile, override = [] }: TierOptions): Settings {
  const { settings } = loadSettings({
    ...(settingsFile !== undefined && { file: settingsFile }),
    overrides: override,
    environment: process.env,
  })
  return settings
}

/** A command that changes topics must be told which ones, so that a forgotten flag does not mean all of them. */
export function requireSelection({ all, topic, folder }: TierOptions, verb: string): void {
  const hasSelection = all || folder !== undefined || topic !== undefined
  if (!hasSelection) throw new InputError(`name what to ${verb}: --topic, --folder or --all`)
}
