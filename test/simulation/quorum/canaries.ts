// Bugs that the simulation must find, each put in place of the right code. Those with a KAFKA number are bugs that
// Apache Kafka's quorum had.
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { Elections } from '../../../src/cluster/raft/machine/elections.ts'
import { Following } from '../../../src/cluster/raft/machine/following.ts'
import { Leading } from '../../../src/cluster/raft/machine/leading.ts'
import { LogOutline } from '../../../src/cluster/raft/machine/log-outline.ts'
import type { ElectionState } from '../../../src/cluster/raft/machine/quorum-border.ts'
import type { FetchResponse, VoteRequest } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import { QuorumNode } from '../../../src/cluster/raft/machine/quorum-node.ts'
import { majorityEnd, type Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import type { Follower, Role } from '../../../src/cluster/raft/machine/roles.ts'
import { Term } from '../../../src/cluster/raft/machine/term.ts'
import { VoterChanges } from '../../../src/cluster/raft/machine/voter-changes.ts'
import type { Canary } from '../canary.ts'
import { replaceMethod } from '../replace-method.ts'
import { type Climate, QUIET } from './climate.ts'
import { FakeNode } from './fake-node.ts'
import { TIMES } from './surroundings.ts'

/** Leaders die as soon as they are elected. */
const FRAGILE: Partial<Climate> = { voterCount: 3, observerCount: 0, fragility: 0.15, loss: 0, delayMsMax: 10 }
/** The same for a while, with logs that come to followers bit by bit. */
const UNLUCKY: Partial<Climate> = {
  ...FRAGILE,
  fragility: 0.3,
  diskMsMax: 10,
  batchesAtOnce: 1,
  calmMsMax: 3000,
  chaosMs: 30_000,
  disturbances: ['power-cut', 'divide', 'pause'],
}
const CHANGING: Partial<Climate> = {
  ...FRAGILE,
  observerCount: 2,
  disturbances: ['change-voters', 'change-voters', 'divide'],
}

export const CANARIES: Readonly<Record<string, Canary<Climate>>> = {
  'a voter does not look at the log of a candidate': {
    breaks: /has what was committed at/,
    install: () =>
      replaceMethod(
        Elections.prototype,
        'grants',
        (original: Elections['grants']) =>
          function (this: Elections, role: Role, request: VoteRequest) {
            return original.call(this, role, {
              ...request,
              lastEpoch: request.epoch,
              endOffset: Number.MAX_SAFE_INTEGER,
            })
          },
      ),
  },
  'a vote is told before it is on disk': {
    breaks: /epoch \d+ begins once/,
    climate: { ...FRAGILE, diskMsMax: 100 },
    install: () =>
      replaceMethod(
        FakeNode.prototype,
        'writing',
        (original: FakeNode['writing']) =>
          function (this: FakeNode, effect: Parameters<FakeNode['writing']>[0]) {
            if (effect.type !== 'persist') return original.call(this, effect)
            this.later(100, () => this.persist(effect.state))
            return null
          },
      ),
  },
  'a node that led leads on in the same epoch after its restart (KAFKA-10527)': {
    breaks: /epoch \d+ begins once/,
    climate: UNLUCKY,
    install: () => {
      const running = new WeakSet<QuorumNode>()
      const undo = [
        replaceMethod(
          QuorumNode.prototype,
          'enterEpoch',
          (original: QuorumNode['enterEpoch']) =>
            function (this: QuorumNode, epoch: number) {
              const hasJustStarted = !running.has(this)
              running.add(this)
              if (!hasJustStarted || this.leaderId !== this.self.id) original.call(this, epoch)
            },
        ),
        replaceMethod(
          QuorumNode.prototype,
          'persist',
          (original: QuorumNode['persist']) =>
            function (this: QuorumNode, state: ElectionState) {
              running.add(this)
              const isAgain = this.leaderId === this.self.id && state.votedId === this.self.id
              original.call(this, isAgain ? { ...state, leaderEpoch: this.epoch } : state)
            },
        ),
      ]
      return () => undoAll(undo)
    },
  },
  'the leader counts records that its own disk may lose (KAFKA-10533)': {
    breaks: /a majority has what is committed/,
    install: () =>
      replaceMethod(
        Term.prototype,
        'committedEnd',
        (original: Term['committedEnd']) =>
          function (this: Term, voters: readonly Voter[], syncedEnd: number) {
            return original.call(this, voters, voters.length > 1 ? Number.MAX_SAFE_INTEGER : syncedEnd)
          },
      ),
  },
  'a follower asks for the next records before its sync (KAFKA-17332)': {
    breaks: /a majority has what is committed/,
    install: () => replaceMethod(QuorumNode.prototype, 'isWriting', () => () => false),
  },
  'a new leader commits what earlier ones wrote before a record of its own (KAFKA-12619)': {
    breaks: /nobody is electable without the record/,
    climate: UNLUCKY,
    install: () =>
      replaceMethod(
        Leading.prototype,
        'advance',
        (original: Leading['advance']) =>
          function (this: Leading, term: Term) {
            withoutProof(term, () => original.call(this, term))
          },
      ),
  },
  'a majority is one too few': {
    breaks: /a majority has what is committed/,
    install: () =>
      replaceMethod(
        Term.prototype,
        'committedEnd',
        (original: Term['committedEnd']) =>
          function (this: Term, voters: readonly Voter[], syncedEnd: number) {
            return original.call(this, voters.length > 2 ? voters.slice(1) : voters, syncedEnd)
          },
      ),
  },
  'a leader that does not vote counts itself (KAFKA-16530)': {
    breaks: /a majority has what is committed/,
    climate: CHANGING,
    install: () =>
      replaceMethod(
        Term.prototype,
        'committedEnd',
        (original: Term['committedEnd']) =>
          function (this: Term, voters: readonly Voter[], syncedEnd: number) {
            const endOf = (voter: Voter, own: number) => original.call(this, [voter], own)
            const isVoter = voters.some((voter) => endOf(voter, Number.POSITIVE_INFINITY) === Number.POSITIVE_INFINITY)
            if (isVoter) return original.call(this, voters, syncedEnd)
            return majorityEnd([syncedEnd, ...voters.slice(1).map((voter) => endOf(voter, 0))])
          },
      ),
  },
  'a leader that nobody hears leads on (KAFKA-15489)': {
    breaks: /resigns: it leads .* beside node/,
    climate: { ...UNLUCKY, fragility: 0, calmMsMax: 4000, disturbances: ['divide'] },
    install: () => {
      let nowMs = 0
      const undo = [
        replaceMethod(Term.prototype, 'hasLostQuorum', () => (_voters: readonly Voter[], atMs: number) => {
          nowMs = atMs
          return false
        }),
        replaceMethod(
          Term.prototype,
          'nextDeadlineMs',
          (original: Term['nextDeadlineMs']) =>
            function (this: Term, voters: readonly Voter[]) {
              return Math.max(original.call(this, voters), nowMs + 10)
            },
        ),
      ]
      return () => undoAll(undo)
    },
  },
  'a leader that is the only voter waits for others (KAFKA-16144)': {
    breaks: /a leader that a majority hears leads on/,
    climate: { ...QUIET, voterCount: 1 },
    install: () =>
      replaceMethod(
        Term.prototype,
        'hasLostQuorum',
        (original: Term['hasLostQuorum']) =>
          function (this: Term, voters: readonly Voter[], nowMs: number) {
            return voters.length === 1 ? nowMs > 5000 : original.call(this, voters, nowMs)
          },
      ),
  },
  'a leader that resigns leaves fetches without a response (KAFKA-10677)': {
    breaks: /responds to every request/,
    install: () => replaceMethod(Term.prototype, 'takeAll', () => () => []),
  },
  'voters that stand wait equally long (KAFKA-18345)': {
    breaks: /one node leads in the end/,
    climate: { ...QUIET, voterCount: 3, observerCount: 0, delayMsMax: 0, diskMsMax: 0, disturbances: [] },
    install: () =>
      replaceMethod(
        QuorumNode.prototype,
        'electionDeadlineMs',
        () =>
          function (this: QuorumNode) {
            return this.nowMs + TIMES.electionTimeoutMs
          },
      ),
  },
  'a node that comes back begins an epoch without asking first (KAFKA-16164)': {
    breaks: /a leader that a majority hears leads on/,
    climate: { ...QUIET, voterCount: 3 },
    install: () =>
      replaceMethod(
        Elections.prototype,
        'prospect',
        () =>
          function (this: Elections) {
            return this.candidate()
          },
      ),
  },
  'a replaced disk votes for the old one (KAFKA-17426)': {
    breaks: /a majority has what is committed/,
    climate: { voterCount: 3, disturbances: ['replace-disk', 'replace-disk', 'power-cut', 'divide'] },
    install: () => {
      const nameless = new WeakMap<readonly Voter[], readonly Voter[]>()
      return replaceMethod(
        LogOutline.prototype,
        'voters',
        (original: () => readonly Voter[]) =>
          function (this: LogOutline) {
            const voters = original.call(this)
            if (!nameless.has(voters))
              nameless.set(
                voters,
                voters.map((voter) => ({ ...voter, directoryId: ZERO_UUID })),
              )
            return nameless.get(voters)!
          },
      )
    },
  },
  'a follower keeps records that its leader does not have': {
    breaks: /has what was committed at/,
    install: () =>
      replaceMethod(
        Following.prototype,
        'onFetched',
        (original: Following['onFetched']) =>
          function (this: Following, role: Follower, response: FetchResponse) {
            const { diverging } = response
            const pending =
              diverging === null ? response : { ...response, diverging: null, highWatermark: diverging.endOffset + 1 }
            original.call(this, role, pending)
          },
      ),
  },
  'a cut leaves the voters of the records that went': {
    breaks: /nobody is electable without the record/,
    climate: CHANGING,
    install: () =>
      replaceMethod(
        LogOutline.prototype,
        'truncateTo',
        (original: LogOutline['truncateTo']) =>
          function (this: LogOutline, offset: number) {
            const { voters } = this
            original.call(this, offset)
            Object.defineProperty(this, 'voters', { value: voters, configurable: true })
          },
      ),
  },
  'voters change while the last change is not committed': {
    breaks: /nobody is electable without the record/,
    climate: CHANGING,
    install: () => replaceMethod(LogOutline.prototype, 'votersOffset', () => () => -1),
  },
  'voters change before the leader has committed a record of its own': {
    breaks: /one node leads in the end/,
    hint: 697_317_499,
    climate: {
      voterCount: 3,
      observerCount: 0,
      fragility: 0.05,
      loss: 0,
      delayMsMax: 200,
      diskMsMax: 10,
      calmMsMax: 200,
      batchesAtOnce: 1,
      disturbances: ['change-voters', 'change-voters', 'change-voters', 'divide'],
    },
    install: () =>
      replaceMethod(
        VoterChanges.prototype,
        'decide',
        (original: VoterChanges['decide']) =>
          function (this: VoterChanges, term: Term) {
            withoutProof(term, () => original.call(this, term))
          },
      ),
  },
}

/** The term seems to have committed a record of its own. */
function withoutProof(term: Term, action: () => void): void {
  term.proves = () => true
  action()
  delete (term as Partial<Term>).proves
}

function undoAll(undo: readonly (() => void)[]): void {
  for (const each of undo) each()
}
