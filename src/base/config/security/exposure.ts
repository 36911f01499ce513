// Finds the listeners on which a stranger may do everything, and warns of them or refuses them.
//
// Pure. Securing one listener while another stays open is nearly always an oversight, so that needs the operator's
// word.
import { formatAddress, formatEndpoint, isLoopback, type Listener } from '../listeners.ts'
import type { Report } from '../report.ts'
import type { ResolvedValues } from '../resolve.ts'
import type { AuthorizerSettings, ListenerSecurity } from './security-settings.ts'

const METRICS_TOKEN = 'millrace.http.metrics.token'
const METRICS_PUBLIC = 'millrace.http.metrics.public'

const PLAINTEXT = 0
const ENCRYPTING = 1
const AUTHENTICATING = 2

/** Returns the names of the open listeners beyond loopback. `opened` are the listeners that the node binds. */
export function judgeListeners(
  values: ResolvedValues,
  opened: readonly (Listener & ListenerSecurity)[],
  authorizer: AuthorizerSettings | null,
  report: Report,
): string[] {
  warnOfBareSecrets(opened, report)
  const admitsStrangers =
    authorizer === null || authorizer.allowsIfNoAcl || authorizer.superUsers.includes('User:ANONYMOUS')
  const open = opened.filter((listener) => admitsStrangers && strengthOf(listener) < AUTHENTICATING)
  const accepted = values['millrace.insecure.listeners'].map((name) => name.toUpperCase())
  for (const listener of open) {
    const endpoint = formatEndpoint(listener)
    const lack = listener.tls ? 'authentication' : 'encryption or authentication'
    const stronger = opened.find((other) => strengthOf(other) > strengthOf(listener))
    if (values['millrace.security.required']) {
      report.problem(
        'millrace.security.required',
        `forbids ${endpoint}, on which anybody may do everything without ${lack}`,
      )
    } else if (isLoopback(listener.host)) continue
    else if (stronger === undefined || accepted.includes(listener.name)) {
      report.warn(`${endpoint} is open beyond this machine, without ${lack}`)
    } else {
      report.problem(
        'listeners',
        `secures ${stronger.name}, but anybody who reaches ${endpoint} may do everything: secure it too, bind it to loopback, ` +
          `or accept that with millrace.insecure.listeners=${[...accepted, listener.name].join(',')}`,
      )
    }
  }
  return open.filter(({ host }) => !isLoopback(host)).map(({ name }) => name)
}

/** Returns whether anybody may read the metrics. They name topics and groups, as a plaintext listener does anyway. */
export function judgeHttp(values: ResolvedValues, isSecured: boolean, report: Report): boolean {
  const address = values['millrace.http.listener']
  const hasToken = values[METRICS_TOKEN] !== null
  const isPublic = !hasToken && (values[METRICS_PUBLIC] ?? !isSecured)
  if (hasToken && values[METRICS_PUBLIC]) report.problem(METRICS_PUBLIC, `contradicts ${METRICS_TOKEN}: remove one`)
  if (address === null) return isPublic
  if (!hasToken && values[METRICS_PUBLIC] === null && isSecured)
    report.warn(`/metrics refuses every scrape, since this node is secured: set ${METRICS_TOKEN}`)

  const hasTls = values['millrace.http.ssl']
  if (isLoopback(address.host) || (hasTls && !isPublic)) return isPublic
  const setting = `millrace.http.listener=${formatAddress(address)}`
  if (values['millrace.security.required']) {
    const needed = [...(hasTls ? [] : ['millrace.http.ssl=true']), ...(isPublic ? [METRICS_TOKEN] : [])]
    report.problem('millrace.security.required', `forbids ${setting} without ${needed.join(' and ')}`)
  } else {
    const lacks = [...(hasTls ? [] : ['encryption']), ...(isPublic ? ['authentication'] : [])]
    report.warn(`${setting} is open to the network without ${lacks.join(' or ')}`)
  }
  return isPublic
}

/** Where any broker listener authenticates its clients, the schema registry does too. */
export function requiresLogins(brokerListeners: readonly ListenerSecurity[]): boolean {
  return brokerListeners.some((listener) => strengthOf(listener) === AUTHENTICATING)
}

export function judgeRegistry(
  values: ResolvedValues,
  brokerListeners: readonly ListenerSecurity[],
  report: Report,
): void {
  const address = values['millrace.schema.registry.listener']
  if (address === null) return
  const setting = `millrace.schema.registry.listener=${formatAddress(address)}`
  const lacks = [
    ...(values['millrace.http.ssl'] ? [] : ['encryption (millrace.http.ssl)']),
    ...(requiresLogins(brokerListeners) ? [] : ['authentication']),
  ].join(' or ')
  if (brokerListeners.length === 0) report.warn(`${setting} has no effect on a node that is only a controller`)
  else if (lacks === '' || isLoopback(address.host)) return
  else if (values['millrace.security.required'])
    report.problem('millrace.security.required', `forbids ${setting} without ${lacks}`)
  else report.warn(`${setting} is open to the network without ${lacks}`)
}

function strengthOf({ tls, sasl }: ListenerSecurity): number {
  return sasl !== null || tls?.clientAuth === 'required' ? AUTHENTICATING : tls !== null ? ENCRYPTING : PLAINTEXT
}

function warnOfBareSecrets(opened: readonly (Listener & ListenerSecurity)[], report: Report): void {
  for (const listener of opened) {
    for (const { name, jwt } of listener.sasl?.mechanisms ?? []) {
      if (listener.tls === null && !isLoopback(listener.host) && !name.startsWith('SCRAM')) {
        const secrets = name === 'PLAIN' ? 'passwords' : 'tokens'
        report.warn(`${formatEndpoint(listener)} has ${name} without TLS: ${secrets} cross the network in the clear`)
      }
      const keys = jwt !== null && URL.canParse(jwt.jwksUrl) ? new URL(jwt.jwksUrl) : null
      if (keys?.protocol === 'http:' && !isLoopback(keys.hostname.replace(/^\[|\]$/g, ''))) {
        report.warn(
          `${listener.name} fetches its keys from ${keys.origin} without TLS: whoever can change them can forge tokens`,
        )
      }
    }
  }
}
