// A broker in a process of its own, on a free port of 127.0.0.1.
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { killNodes, NodeProcess } from './node-process.mjs'

const root = fileURLToPath(new URL('../../..', import.meta.url))

export { killNodes as killBrokers }

/**
 * Starts a broker on `directory` and resolves when clients can connect. `tracer` is a command that runs it (it has to
 * leave the broker the child of this process: `strace -D`); `nodeArguments` go to Node itself, `environment` beside this
 * process's own. With `shards` null the broker chooses. `release` is the folder of the millrace that runs.
 */
export async function startBroker(options) {
  const broker = launchBroker(options)
  await broker.ready()
  return broker
}

/** The same without the wait, for whoever wants to kill it before it is ready. */
export function launchBroker(options) {
  return new BrokerProcess(options)
}

class BrokerProcess extends NodeProcess {
  port = 0

  constructor({
    directory,
    shards = 1,
    settings = {},
    tracer = [],
    nodeArguments = [],
    environment = {},
    release = root,
  }) {
    const all = {
      'log.dirs': directory,
      listeners: 'PLAINTEXT://127.0.0.1:0',
      ...(shards !== null && { 'millrace.shards': shards }),
      // Who asks for several shards wants requests to cross between them. The first release does not know this setting.
      ...(shards > 1 && release === root && { 'millrace.shards.gather.ms': -1 }),
      'num.partitions': 6,
      ...settings,
    }
    const command = [
      ...tracer,
      process.execPath,
      ...nodeArguments,
      join(release, 'dist/cli/millrace.js'),
      'start',
      ...Object.entries(all).flatMap(([key, value]) => ['-o', `${key}=${value}`]),
    ]
    super(command, { stderrPath: `${directory}.stderr`, environment })
  }

  async ready() {
    const [, port] = await this.said(/listening on \w+:\/\/[\d.]+:(\d+)/)
    this.port = Number(port)
  }

  /** A controlled shutdown; resolves to the counters of its threads: the shards in order, then the control thread. */
  async stop() {
    const result = await super.stop()
    if (result !== 0) throw new Error(`the broker did not stop cleanly (${result}):\n${this.log}`)
    const line = this.log.split('\n').find((each) => each.includes('"msg":"counters"'))
    const { counters } = JSON.parse(line)
    return { shards: counters.slice(0, -1), control: counters.at(-1) }
  }
}
