// Has the steps from which every command that changes a mirror is built: read the state, store a change, and wait for
// its effect. commands.ts creates one `MirrorOperation` for each run of such a command, on the command's main thread.
//
// A command copies and truncates nothing itself. It stores a change in the metadata log, and the brokers act on it. Two
// kinds of things are stored (features/mirror/model/mirror.ts):
// - A link has the options of the mirror of one source, such as the pattern of its topics.
// - Each mirror topic has a state with a phase, such as `mirroring`, `paused` or `writable`.
// A view is what is stored, together with what each broker reports about its partitions.
//
// Links and topics have versions, and the controller rejects a change that was decided on an older version. The brokers
// change the same states concurrently, so a command must be ready to decide again. A command also outlasts the broker
// that it is connected to, by repeating its current step at another one. So every callback here may run several times.

import { Polling } from '../../../apps/cli/polling.ts'
import { CLIENT, type RemoteOptions } from '../../../apps/cli/remote.ts'
import { shownText } from '../../../apps/cli/table.ts'
import { InputError, type Terminal } from '../../../apps/cli/terminal.ts'
import { Cluster } from '../../../client/admin/cluster.ts'
import type { Client } from '../../../client/client.ts'
import { Connections } from '../../../client/routing/connections.ts'
import { NOTICE_MS, pause } from '../../../client/routing/retries.ts'
import { figuresOf, findingLines, problemLines } from '../admin/health.ts'
import { changeMirrors, type MirrorView, queryMirrors, type ViewedTopic, viewMirrors } from '../admin/mirrors.ts'
import {
  isCopying,
  type MirrorChanges,
  type MirrorLink,
  type MirrorQuery,
  type Pass,
  PHASES,
  type Phase,
  type StoredMirrors,
} from '../model/mirror.ts'
import type { Local } from '../service/local.ts'
import { matcherOf } from '../service/source.ts'
import { refusal } from './refusal.ts'

// The four times below were chosen, not measured.

/** Each poll queries every broker. A longer pause would spare them, but clients may be stopped until a command ends. */
const POLL_INTERVAL_MS = 100
/** A broker that is silent for this long counts as unknown in a view. A shorter time would give up on a busy one. */
const BROKER_TIMEOUT_MS = 10_000
/**
 * A long wait prints what it is waiting for this often: enough to show that it is alive, without filling the screen.
 */
const PROGRESS_INTERVAL_MS = 3 * NOTICE_MS
/**
 * A leader election causes errors that pass by themselves, so a command gives up only on one that has lasted this long.
 * A longer time would delay the message about a real fault.
 */
export const ELECTION_GRACE_MS = 5000

/** The parser of the command line derives these names from the flags. */
export interface MirrorOptions extends RemoteOptions {
  /** This regular expression must match the whole name of a topic. */
  readonly topics?: string
  readonly discard?: boolean
  /** These two are false after `--no-fence` and `--no-acls`. */
  readonly fence?: boolean
  readonly acls?: boolean
  /** Each wait of the command may take this many seconds. */
  readonly timeout: number
}

/** Resolves to a fresh view of the mirrors, with connections to the cluster that has the mirror topics. */
type ReadLocal = () => Promise<Local>

export class MirrorOperation<Options extends MirrorOptions = MirrorOptions> {
  /** This is the name of the source in the brokers' settings. The mirror and its link have the same name. */
  readonly source: string
  readonly options: Options
  readonly terminal: Terminal
  readonly #polling: Polling
  /** This command has stored these versions of the topics' states, by topic id. */
  readonly #storedVersions = new Map<string, number>()
  /** This command has stored this version of the link, or none if it is 0. */
  #storedLinkVersion = 0
  #hasConnected = false

  constructor(source: string, options: Options, terminal: Terminal) {
    this.source = source
    this.options = options
    this.terminal = terminal
    this.#polling = new Polling(options.bootstrap)
  }

  /** Runs `action` with connections to this cluster and a fresh view. The action must be safe to repeat. */
  withCluster<Value>(action: (local: Local) => Promise<Value>): Promise<Value> {
    return this.#withBroker(async (readLocal) => action(await readLocal()))
  }

  readView(): Promise<MirrorView> {
    return this.withCluster(async ({ view }) => view)
  }

  /**
   * Has a broker of this cluster query the source, because only the brokers have its address and credentials. A
   * `survey` gives the ids and offsets of topics there, and `storedAtSource` gives the source's own links and mirror
   * topics.
   */
  querySource<Type extends 'survey' | 'storedAtSource'>(type: Type, fields: Partial<MirrorQuery> = {}) {
    return this.withCluster(({ client }) => queryMirrors(client, type, { ...fields, source: this.source }))
  }

  /**
   * Stores the changes that `decide` derives from a fresh view. The controller accepts or rejects each change by
   * itself. If it rejects one as stale, `decide` runs again on a newer view, and must then leave out what is done
   * already.
   */
  async storeChanges(decide: (view: MirrorView) => Partial<MirrorChanges>): Promise<void> {
    await this.waitFor('the controller has not accepted the change', async ({ cluster, view }) => {
      const changes = decide(view)
      const { isStale, errors } = await changeMirrors(cluster, changes)
      if (errors.length > 0) throw refusal(errors)
      if (isStale) return ['the mirror keeps changing']

      for (const { topicId, state } of changes.topics ?? []) this.#storedVersions.set(topicId, state.version)
      for (const { version } of changes.links ?? []) this.#storedLinkVersion = version
      return []
    })
  }

  /**
   * Polls the cluster until `listPending` returns no line, and resolves to that last view. Each line names something
   * that is still awaited. After `--timeout` it rejects with `timeoutMessage` and those lines.
   */
  waitFor(timeoutMessage: string, listPending: (local: Local) => string[] | Promise<string[]>): Promise<MirrorView> {
    const deadlineMs = performance.now() + this.options.timeout * 1000

    return this.#withBroker(async (readLocal) => {
      let nextProgressMs = performance.now() + PROGRESS_INTERVAL_MS
      while (true) {
        const local = await readLocal()
        const pending = this.#lacksOwnChanges(local.view)
          ? ['the broker lacks the newest metadata']
          : await listPending(local)

        const [firstPending] = pending
        if (firstPending === undefined) return local.view
        if (performance.now() > deadlineMs) {
          throw refusal([`after ${this.options.timeout} s, ${timeoutMessage}`, ...pending])
        }

        if (performance.now() >= nextProgressMs) {
          nextProgressMs += PROGRESS_INTERVAL_MS
          this.terminal.writeError(`millrace: waiting: ${shownText(firstPending)}`)
        }
        await pause(POLL_INTERVAL_MS)
      }
    })
  }

  /** Waits until none of the named topics is in one of the phases. It does not check in which phase they end up. */
  waitToLeavePhases(topicNames: ReadonlySet<string>, phases: readonly Phase[]): Promise<MirrorView> {
    return this.waitFor('the change is not complete. The cluster goes on with it', ({ view }) => {
      const remaining = view.topics.filter(({ name, state }) => topicNames.has(name) && phases.includes(state.phase))

      // Trouble with the source holds up only the topics that still copy from it.
      const needsSource = remaining.some(({ state }) => isCopying(state))
      const sourceProblems = needsSource ? (this.lastPass(view)?.problems ?? []) : []

      // The likely causes come first, because a progress message shows only the first line.
      return [
        ...remaining.flatMap(findingLines),
        ...problemLines(remaining),
        ...sourceProblems,
        ...remaining.map(phaseLine),
      ]
    })
  }

  /** Returns the link of this mirror. Throws if the cluster has no such mirror. */
  requireLink(stored: StoredMirrors): MirrorLink {
    const link = this.findLink(stored)
    if (link === undefined) throw new InputError(`there is no mirror ${this.source}: see millrace mirror status`)
    return link
  }

  findLink({ links }: StoredMirrors): MirrorLink | undefined {
    return links.find(({ name }) => name === this.source)
  }

  /**
   * One broker, the mirror coordinator, regularly goes over the source to copy new topics, configs, offsets and ACLs.
   * That is a pass. Returns the outcome of the last one, or undefined if no broker has reported any.
   */
  lastPass({ passes }: MirrorView): Pass | undefined {
    return passes.find(({ source }) => source === this.source)
  }

  /**
   * Returns the links to store so that the mirror follows, or stops following, the new topics and ACLs of the source.
   * The list is empty if that is so already. It is also empty with `--topics`, because a command for some topics must
   * not affect the mirror as a whole.
   */
  linkChangesToFollow(view: MirrorView, isFollowing: boolean): MirrorLink[] {
    if (this.options.topics !== undefined) return []

    const link = this.findLink(view)
    if (link === undefined || link.isFollowing === isFollowing) return []
    return [{ ...link, version: link.version + 1, isFollowing }]
  }

  /** Returns a test for the names that `--topics` selects. Without that flag it selects all. */
  topicMatcher(): (name: string) => boolean {
    return matcherOf(this.options.topics ?? '.*')
  }

  /**
   * Returns the topics of this mirror that `--topics` selects, and that are in one of the phases. If it selects none in
   * any phase, a name is probably mistyped: this throws if the mirror is unknown, or if `--topics` was given.
   */
  selectTopics(view: MirrorView, phases: readonly Phase[] = PHASES): ViewedTopic[] {
    const matches = this.topicMatcher()
    const matching = view.topics.filter(({ name, state }) => state.source === this.source && matches(name))

    if (matching.length === 0) {
      this.requireLink(view)
      if (this.options.topics !== undefined) {
        throw new InputError(`no topic of the mirror ${this.source} matches '${this.options.topics}'`)
      }
    }
    return matching.filter(({ state }) => phases.includes(state.phase))
  }

  /**
   * A broker learns of a change a moment after the controller has accepted it. Until then its view has the old phases,
   * and a wait could take those for the outcome of the change.
   */
  #lacksOwnChanges(view: MirrorView): boolean {
    const link = this.findLink(view)
    if (link !== undefined && link.version < this.#storedLinkVersion) return true

    return view.topics.some(({ topicId, state }) => state.version < (this.#storedVersions.get(topicId) ?? 0))
  }

  /** Runs `action` on a new connection to any broker of this cluster. */
  #withBroker<Value>(action: (readLocal: ReadLocal) => Promise<Value>): Promise<Value> {
    const attempt = async (client: Client) => {
      this.#hasConnected = true
      const connections = new Connections({ ...CLIENT, security: client.security })
      try {
        return await action(() => readLocalThrough(client, connections))
      } finally {
        connections.close()
      }
    }

    // The first step is not retried, so that a wrong `--bootstrap` fails at once. Once a broker has responded, a
    // failure is more likely a restart or an election, and the command should not stop halfway because of that.
    if (!this.#hasConnected) return this.#polling.use(attempt)
    return this.#polling.retry(attempt, (line) => this.terminal.writeError(`millrace: ${line}`))
  }
}

/** The list of brokers is read anew each time, because brokers may come and go during a wait. */
async function readLocalThrough(client: Client, connections: Connections): Promise<Local> {
  const cluster = await Cluster.around(client, connections, BROKER_TIMEOUT_MS)
  const stored = await queryMirrors(client, 'stored')
  const view = await viewMirrors(cluster, stored)
  return { client, cluster, view }
}

function phaseLine(topic: ViewedTopic): string {
  const line = `${topic.name} is ${topic.state.phase}`
  if (!isCopying(topic.state)) return line

  const { lagRecords } = figuresOf([topic])
  return `${line}, and lacks ${lagRecords ?? 'unknown'} records`
}
