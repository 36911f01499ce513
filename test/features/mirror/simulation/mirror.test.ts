// Mirrors under faults, and the bugs that those histories must find.

import { batchRecordCount } from '../../../../src/base/wire/record-batch.ts'
import { CopiedCommits } from '../../../../src/features/mirror/service/commits.ts'
import { MarkerWatch } from '../../../../src/features/mirror/service/marker-watch.ts'
import { PartitionCopy } from '../../../../src/features/mirror/service/partition-copy.ts'
import { MirrorPolicy } from '../../../../src/features/mirror/shard/mirror-policy.ts'
import { Transactions } from '../../../../src/storage/log/producers/transactions.ts'
import { canaryAround } from '../../../simulation/canary.ts'
import { testCanaries, testHistories } from '../../../simulation/histories.ts'
import { type Bug, World } from './world.ts'

const play = (seed: number, climate?: unknown, bug?: Bug) => new World(seed, climate, bug).run()

testHistories("a mirror has its source's batches or says why not, and becomes writable cleanly", 100, play, {
  appended: 10_000,
  restarts: 200,
  elections: 5000,
  stops: 50,
  stale: 200,
  promotions: 200,
  failovers: 200,
  aborted: 200,
})

const copy = PartitionCopy.prototype

testCanaries<never, Bug>(
  {
    'a new leader of the source is trusted': canaryAround(
      /mixes two histories/,
      copy,
      'requireVerification',
      () => undefined,
    ),
    'batches are not compared': canaryAround(/mixes two histories|overlaps/, copy, 'isLastBatch', () => true),
    'a compacted batch counts as another': canaryAround(
      /stops without a cause/,
      copy,
      'isLastBatch',
      (isLast, _, view) => isLast(view) && batchRecordCount(view, 0) > 0,
    ),
    'a high watermark that steps back counts as a loss': canaryAround(
      /stops without a cause/,
      copy,
      'onFetched',
      (onFetched, self, ...given) => {
        const step = onFetched(...given)
        if (self.isAhead) self.stopReason = 'the source is shorter'
        return step
      },
    ),
    'the batch around the log start is skipped': canaryAround(
      /log start passes|is missing/,
      copy,
      'onFetched',
      (onFetched, _, fetched, nowMs) => {
        const step = onFetched(fetched, nowMs)
        return step?.kind === 'restart' && step.offset < fetched.logStartOffset
          ? { ...step, offset: fetched.batches[0].next }
          : step
      },
    ),
    'overtaken records are not reported': canaryAround(
      /skipped in silence/,
      copy,
      'onFetched',
      (onFetched, self, ...given) => {
        const step = onFetched(...given)
        self.loss = null
        return step
      },
    ),
    'a hole is never taken for a removed marker': canaryAround(
      /passes a marker/,
      MarkerWatch.prototype,
      'appendLimit',
      (_, __, records) => records.byteLength,
    ),
    'commits are copied as they are': canaryAround(
      /exceeds the high watermark/,
      CopiedCommits.prototype,
      'offsetFor',
      (_, __, theirs) => theirs,
    ),
    'mirrored producers are remembered': canaryAround(
      /taken for a mirrored one/,
      MirrorPolicy.prototype,
      'setCopiedProducersAside',
      () => undefined,
    ),
    "a mirrored transaction's epoch is remembered": canaryAround(
      /taken for a mirrored one/,
      Transactions.prototype,
      'forgetEnded',
      () => undefined,
    ),
    'a failover does not wait for the followers': {
      breaks: /ends elsewhere|end of the copy/,
      bug: 'ignores followers',
    },
    'a failover aborts nothing': { breaks: /stays open/, bug: 'writes no markers' },
  },
  5000,
  play,
)
