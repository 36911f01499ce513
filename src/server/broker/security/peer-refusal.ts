// Finds out whether peers would refuse the renewed stores of a listener. The node takes the other nodes for its own
// likes.
//
// Invariant: a trial counts only if the stores in use pass it. So a node whose certificate has expired, or whose
// truststore is only about others, can still be renewed.
import type { Settings } from '../../../base/config/settings.ts'
import type { TlsOptions } from '../../../base/native/tls-contract.ts'
import { refusalIn, type Trial } from '../../../base/tls/trial.ts'

const WITH_TRUSTSTORE = 'with this truststore'

/** A node may use the stores of a listener on both sides: to accept connections, and to connect to other nodes. */
export type Sides<Value> = { readonly [Side in 'server' | 'client']: Value | null }

export interface Renewal {
  readonly listener: string
  readonly before: Sides<TlsOptions>
  readonly after: Sides<TlsOptions>
  /** Other nodes may still have certificates like the one before. */
  readonly isAheadOfPeers: boolean
}

/** Resolves to a sentence, or to null. */
export async function peerRefusalOf(renewal: Renewal, settings: Settings): Promise<string | null> {
  const { listener, before, after, isAheadOfPeers } = renewal
  const inUse = trialsOf(before, listener, settings)
  const renewed = trialsOf(after, listener, settings)
  for (const [peer, trial] of renewed) {
    const old = inUse.get(peer) ?? trial
    const refusal = await refusalIn(trial)
    const isMutual = isAheadOfPeers && peer.endsWith(WITH_TRUSTSTORE)
    const ownRefusal = refusal === null && isMutual ? await refusalIn({ ...trial, shown: old.shown }) : null
    if ((refusal ?? ownRefusal) === null || (await refusalIn(old)) !== null) continue
    return refusal === null
      ? `the new truststore of ${listener} would refuse nodes that are not renewed yet (${ownRefusal}): remove an authority only after its certificates`
      : `with the new stores of ${listener}, ${peer} would refuse this node (${refusal})`
  }
  return null
}

/** Returns the trials by the peer that they stand for. */
function trialsOf({ server, client }: Sides<TlsOptions>, listener: string, settings: Settings): Map<string, Trial> {
  const trials = new Map<string, Trial>()
  const hasPeers = settings.cluster !== null && client !== null
  if (server !== null) trials.set('every client', { shown: server, role: 'server', ca: server.cert })
  if (server !== null && hasPeers) {
    const advertised = settings['advertised.listeners'].find(({ name }) => name === listener)
    const host = settings.security.listeners[listener]!.tls!.checksHostName ? advertised?.host : undefined
    trials.set(`a client ${WITH_TRUSTSTORE}`, { shown: server, role: 'server', ca: client.ca, host })
  }
  // The console and the schema registry connect to their own node, as that node or for the users of a SASL listener.
  const hasHttp = (settings['millrace.http.listener'] ?? settings['millrace.schema.registry.listener']) !== null
  const connects = hasPeers || (hasHttp && (client ?? settings.security.listeners[listener]?.sasl))
  const shown = (server ?? client)!
  if (!connects || shown.cert === '' || shown.peerCertificate === 'none') return trials
  trials.set('every listener that asks for certificates', { shown, role: 'client', ca: shown.cert })
  // Without peers a truststore is about clients, and nothing must keep the operator from removing an authority.
  if (hasPeers) trials.set(`a listener ${WITH_TRUSTSTORE}`, { shown, role: 'client', ca: shown.ca })
  return trials
}
