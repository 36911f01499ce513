// Gives the console a token if nothing else could log in to it, and makes the URL that carries that token.
import { randomBytes } from 'node:crypto'
import { formatAddress, isWildcard } from '../../../base/config/listeners.ts'
import type { Settings } from '../../../base/config/settings.ts'

const TOKEN_BYTES = 24

/**
 * Returns a token for this run, or null. A secured node makes none: the token acts as the node, and would give whoever
 * reads the node's output more than the listeners do.
 */
export function madeTokenOf(settings: Settings): string | null {
  const needsOne = settings['millrace.http.token'] === null && !settings.security.isSecured
  return needsOne ? randomBytes(TOKEN_BYTES).toString('hex') : null
}

/** A browser sends no fragment, so the token reaches no proxy's log. */
export function consoleUrlOf(settings: Settings, port: number, madeToken: string | null): string {
  const { host } = settings['millrace.http.listener']!
  const scheme = settings.security.http === null ? 'http' : 'https'
  const address = formatAddress({ host: isWildcard(host) ? 'localhost' : host, port })
  return `${scheme}://${address}/console/${madeToken === null ? '' : `#token=${madeToken}`}`
}
