// Finds this machine's name with its domain, as Java's getCanonicalHostName does. In a Kubernetes pod, others cannot
// resolve the short name.
import { execFileSync } from 'node:child_process'
import { hostname } from 'node:os'

const MS_MAX = 2000

let known: string | null = null

/** The name is looked up once in a process, which may query a name server. */
export function canonicalHostName(): string {
  known ??= fullNameOf(hostname(), () =>
    execFileSync('hostname', ['-f'], { encoding: 'utf8', timeout: MS_MAX, stdio: ['ignore', 'pipe', 'ignore'] }),
  )
  return known
}

/** `resolveName` may throw, where the command or a name server is missing. */
export function fullNameOf(shortName: string, resolveName: () => string): string {
  try {
    const found = resolveName().trim()
    // If /etc/hosts lists the machine beside localhost, the result is localhost, which names every machine.
    return found.startsWith(`${shortName}.`) ? found : shortName
  } catch {
    return shortName
  }
}

/** Says whether `name` is this machine's, with or without its domain. */
export function isNameOf(name: string, hostName: string): boolean {
  return name === hostName || name === hostName.split('.', 1)[0]
}
