// A broker's lease, with the real controller. The test delivers the heartbeats and the metadata.
import { expect, test } from 'vitest'
import type { LeaseClaim } from '../../../src/base/wire/generated/63-broker-heartbeat.ts'
import { holdsLease } from '../../../src/cluster/metadata/leader-leases.ts'
import { LeaderLease } from '../../../src/server/broker/lifecycle/leader-lease.ts'
import { ClusterPlay } from '../controller/cluster-play.ts'
import { uuid } from '../metadata/records.ts'

class Play extends ClusterPlay {
  readonly lease = new LeaderLease()

  /** Broker 1 uses its lease. */
  static holding(): Play {
    const play = new Play().join(1, 2)
    play.lease.setNeeded(true)
    play.exchange()
    play.applyMetadata()
    expect(play.summary).toBe('stored, in use')
    return play
  }

  get summary(): string {
    const { isInUse, isInDoubt } = this.lease
    const words = [holdsLease(this.committed, 1) && 'stored', isInUse && 'in use', isInDoubt && 'in doubt']
    return words.filter(Boolean).join(', ')
  }

  deliver(claim: LeaseClaim) {
    const { result } = this.do('heartbeat', { ...this.heartbeatOf(1), leaseClaims: [claim] })
    return result.error === null ? result.leaseResponses![0] : undefined
  }

  exchange(): void {
    const claim = this.lease.claim()
    this.lease.onResponse(claim, this.deliver(claim))
  }

  applyMetadata(): void {
    this.lease.onApplied(this.committed.offset)
  }
}

test('a lease is used only when the shards have the metadata up to its grant', () => {
  const play = new Play().join(1)
  play.applyMetadata()
  play.lease.setNeeded(true)
  play.exchange()
  expect(play.summary).toBe('stored')
  play.applyMetadata()
  expect(play.summary).toBe('stored, in use')

  const { offset } = play.committed
  play.exchange()
  expect(play.committed.offset, 'a lease in use costs no record').toBe(offset)
})

test('a recalled lease stays stored until the followers have everything, and is taken again afterwards', () => {
  const play = Play.holding()
  play.controller.hints.recalled = [1]
  play.exchange()
  play.exchange()
  expect(play.summary).toBe('stored')

  play.lease.onReplicated(play.lease.returnTicket!)
  play.exchange()
  play.exchange()
  expect(play.summary).toBe('')

  play.controller.hints.recalled = []
  play.exchange()
  play.exchange()
  play.applyMetadata()
  expect(play.summary).toBe('stored, in use')
})

test('the answer to a claim from before a pause proves nothing', () => {
  const play = new Play().join(1)
  play.lease.setNeeded(true)
  const claim = play.lease.claim()
  const answer = play.deliver(claim)
  play.lease.onLapsed()
  play.lease.onResponse(claim, answer)
  play.applyMetadata()
  expect(play.summary).toBe('stored, in doubt')

  play.exchange()
  expect(play.summary).toBe('stored, in doubt')
  play.applyMetadata()
  expect(play.summary).toBe('stored, in use')
})

test('a report of the shards from before a new grant returns nothing', () => {
  const play = Play.holding()
  play.lease.setNeeded(false)
  const ticket = play.lease.returnTicket!
  play.lease.setNeeded(true)
  play.exchange()
  play.applyMetadata()
  play.lease.setNeeded(false)
  play.lease.onReplicated(ticket)
  play.exchange()
  expect(play.summary).toBe('stored')
})

test('a delayed heartbeat does not end a later lease, and a restart does', () => {
  const play = Play.holding()
  play.deliver({ sequence: 0, isHeld: false, isWanted: false })
  expect(holdsLease(play.committed, 1)).toBe(true)

  play.do('broker-died', { brokerId: 1, brokerEpoch: play.epochOf(1) })
  play.register(1, { incarnationId: uuid(7001) })
  expect(holdsLease(play.committed, 1)).toBe(false)
})

test('under a controller without leases the broker takes its own, and the next controller stores it', () => {
  const play = new Play().join(1)
  const exchangeWithKafka = () => play.lease.onResponse(play.lease.claim(), undefined)
  play.lease.setNeeded(true)
  play.lease.onLapsed()
  exchangeWithKafka()
  expect(play.summary).toBe('in doubt')
  exchangeWithKafka()
  expect(play.summary).toBe('in use')

  play.exchange()
  expect(play.summary).toBe('stored, in use')
})
