// `millrace start`: loads the settings, starts the broker, and shuts it down at a signal.
//
// This file owns the process's signals and exit code: 0 after a requested shutdown, 1 otherwise. Stdout gets one line
// when clients can connect, and in the same write the URL of any console. Everything else goes to stderr.

import { formatEndpoint } from '../../base/config/listeners.ts'
import { loadSettings, type Settings, SettingsError, type SettingsSources } from '../../base/config/settings.ts'
import type { Log, LogOptions } from '../../base/observe/log.ts'
import type { RunningNode } from '../../server/broker/running-node.ts'

/** The parts of the process and of the broker that `start` uses. */
export interface Host {
  readonly version: string
  createLog(options: LogOptions): Log
  startBroker(settings: Settings, log: Log): Promise<RunningNode>
  nowMs(): number
  onSignal(listener: (name: string) => void): void
  writeOut(line: string): void
  writeError(line: string): void
  exit(code: number): void
}

export async function start(sources: SettingsSources, host: Host): Promise<void> {
  const loaded = load(sources, host)
  if (!loaded) return host.exit(1)
  const { settings, warnings, notes } = loaded
  const log = host.createLog({ level: settings['millrace.log.level'], thread: 'main' })
  for (const warning of warnings) log.warn({ component: 'config' }, warning)
  for (const note of notes) log.info({ component: 'config' }, note)

  const signalled = firstSignal(host, log)
  try {
    const broker = await host.startBroker(settings, log)
    const listeners = broker.listeners.map(formatEndpoint).join(', ')
    const ready = `millrace ${host.version} node ${settings['node.id']} listening on ${listeners}`
    host.writeOut(broker.consoleUrl === null ? ready : `${ready}\nconsole: ${broker.consoleUrl}`)
    const failure = await Promise.race([signalled, broker.failed])
    if (failure) {
      log.fatal({ err: failure }, failure.message)
      return host.exit(1)
    }
    await broker.shutDown()
    log.info('shut down')
    host.exit(0)
  } catch (error) {
    log.debug({ err: error }, 'start or shutdown failed')
    host.writeError(`millrace: ${(error as Error).message}`)
    host.exit(1)
  }
}

function load(sources: SettingsSources, host: Host): ReturnType<typeof loadSettings> | undefined {
  try {
    return loadSettings(sources)
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error
    for (const problem of error.problems) host.writeError(`millrace: ${problem}`)
    return undefined
  }
}

/** Under `npm start` one Ctrl-C arrives twice: from the terminal, and forwarded by npm. */
const SAME_SIGNAL_MS = 500

/** Resolves at the first signal, even during startup. A second signal exits at once. */
function firstSignal(host: Host, log: Log): Promise<void> {
  return new Promise((resolve) => {
    let signalledAtMs: number | undefined
    host.onSignal((name) => {
      if (signalledAtMs === undefined) {
        signalledAtMs = host.nowMs()
        log.info(`${name}: shutting down`)
        resolve()
      } else if (host.nowMs() - signalledAtMs >= SAME_SIGNAL_MS) {
        host.writeError(`millrace: ${name} again: stopped without a controlled shutdown`)
        host.exit(1)
      }
    })
  })
}
