// The guarantees of both sides in words, by `millrace.durability`. A result names them, since they often differ.
import type { Side } from './peer.ts'
import type { Row } from './run.ts'

export const ACKS_1 = {
  durable:
    'both acknowledge a batch once it is written: millrace to its journal, which it then fsyncs, Kafka to the page cache, ' +
    'which it does not',
  os: 'both acknowledge a batch once it is in the page cache, without an fsync (millrace.durability=os)',
}

export const ACKS_1_CONSUMED = {
  durable: `${ACKS_1.durable}; consumers get it from millrace after the fsync, and from Kafka at once`,
  os: `${ACKS_1.os}; consumers get it at once`,
}

export const ACKS_ALL = {
  durable: 'millrace acknowledges a batch after its fsync, Kafka once it is in the page cache',
  os: ACKS_1.os,
}

export const REPLICATED = {
  durable: 'with millrace every in-sync replica has fsynced a batch; with Kafka they have it in the page cache',
  os: 'on both sides every in-sync replica has a batch in the page cache (millrace.durability=os)',
}

export function durabilityText({ durability }: Row, ours: Side, theirs: Side): string {
  if (theirs.peer.guarantee !== undefined) return theirs.peer.guarantee
  const level = ours.shown?.['millrace.durability'] === 'os' ? 'os' : 'durable'
  if (typeof durability !== 'string' && theirs.shown?.['log.flush.interval.messages'] === 1) {
    return 'both fsync a batch before they acknowledge it with acks=all, Kafka by flush.messages=1'
  }
  return typeof durability === 'string' ? durability : durability[level]
}
