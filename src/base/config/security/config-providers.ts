// Resolves the variables `${provider:path:key}` in a node's or a client's own settings, as Kafka's three config
// providers do.
//
// Nothing that comes from a request may pass through here: a variable reads files and the environment.
import { realpathSync } from 'node:fs'
import { basename, join, sep } from 'node:path'
import { linearPattern } from '../../lib/linear-pattern.ts'
import { decodeText } from '../../lib/utf8-text.ts'
import type { Environment } from '../environment.ts'
import { decodeProperties, parseProperties } from '../properties.ts'
import { readBytes } from '../settings-file.ts'
import type { Given } from '../values.ts'

/** The colon of a drive, as in `C:\secrets`, does not end a path. */
const VARIABLE = /\$\{([^{}:]+):(?:((?:[A-Za-z]:(?=[\\/]))?[^{}:]*):)?([^{}]*)\}/g
const PACKAGE = 'org.apache.kafka.common.config.provider.'
/** Each variable may read a file, and add its size to a setting. */
const VARIABLES_MAX = 1000
const TEXT_CHARACTERS_MAX = 4 << 20

/** Replaces each entry that has variables by one with their values, or by one that says why they have none. */
export function resolveVariables(given: Map<string, Given>, environment: Environment): void {
  const setting = (key: string) => given.get(key)?.text.trim() ?? ''
  if (setting('config.providers') === '') return
  const names = listOf(setting('config.providers'))
  let variables = 0
  for (const entry of given.values()) {
    let characters = 0
    try {
      const text = entry.text.replace(VARIABLE, (_, name: string, path: string | undefined, key: string) => {
        if (!names.includes(name)) throw new Error('its provider is not in config.providers')
        if (++variables > VARIABLES_MAX) throw new Error(`the settings have more than ${VARIABLES_MAX} variables`)
        const value = provide((part) => setting(`config.providers.${name}.${part}`), name, path ?? '', key, environment)
        characters += value.length
        if (characters > TEXT_CHARACTERS_MAX) throw new Error('the value is too long')
        return value
      })
      if (text !== entry.text) given.set(entry.key, { ...entry, text, written: entry.text })
    } catch (error) {
      given.set(entry.key, {
        ...entry,
        unresolved: `has a variable that cannot be resolved: ${(error as Error).message}`,
      })
    }
  }
}

function provide(
  setting: (part: string) => string,
  name: string,
  path: string,
  key: string,
  environment: Environment,
): string {
  switch (setting('class')) {
    case `${PACKAGE}EnvVarConfigProvider`: {
      const allowed = setting('param.allowlist.pattern')
      if (allowed !== '' && !linearPattern(allowed)?.matches(key))
        throw new Error(`allowlist.pattern does not allow ${key}`)
      return (
        (Object.hasOwn(environment, key) ? environment[key] : undefined) ?? missing(`the environment has no ${key}`)
      )
    }
    case `${PACKAGE}FileConfigProvider`: {
      const properties = parseProperties(readAllowed(path, setting('param.allowed.paths'), decodeProperties))
      return properties.findLast((property) => property.key === key)?.value ?? missing(`${path} has no ${key}`)
    }
    case `${PACKAGE}DirectoryConfigProvider`:
      if (basename(key) !== key) throw new Error(`${key} is not the name of a file in ${path}`)
      // An editor ends the file with line ends, which would break a JAAS text in the middle of a quoted value.
      return readAllowed(join(path, key), setting('param.allowed.paths'), decodeText).replace(/[\r\n]+$/, '')
    default:
      throw new Error(
        `config.providers.${name}.class is none of FileConfigProvider, DirectoryConfigProvider and EnvVarConfigProvider in ${PACKAGE.slice(0, -1)}`,
      )
  }
}

function readAllowed(file: string, allowedPaths: string, decode: (bytes: Buffer) => string): string {
  const isWithin = (allowed: string) => `${realpathSync(file)}${sep}`.startsWith(join(realpathSync(allowed), sep))
  if (allowedPaths !== '' && !listOf(allowedPaths).some(isWithin))
    throw new Error(`allowed.paths does not allow ${file}`)
  try {
    return decode(readBytes(file))
  } catch (error) {
    throw new Error(`${file} cannot be read: ${(error as Error).message}`)
  }
}

function listOf(text: string): string[] {
  return text
    .split(',')
    .map((member) => member.trim())
    .filter((member) => member !== '')
}

function missing(reason: string): never {
  throw new Error(reason)
}
