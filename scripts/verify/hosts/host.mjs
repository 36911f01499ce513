// A host of the test network as its operator sees it: a shell with its own host name, /etc/hosts and /var/lib, and `millrace` on the PATH.
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { kafkaCommand } from '../lib/kafka.mjs'
import { NodeProcess } from '../lib/node-process.mjs'
import { run, runToEnd } from '../lib/process.mjs'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const SERVERS = /^millrace (?:start|cluster try)\b/
const SECONDS_MAX = 300
/** These come by the environment, so that the files stay as the page has them. */
const SETTINGS = { KAFKA_MILLRACE_SHARDS: '3', KAFKA_UNCLEAN_LEADER_ELECTION_INTERVAL_MS: '2000' }

export class Host {
  /** The process that the last `millrace start` has begun. */
  node = null
  /** Each shell runs these lines first. */
  profile = []
  #directory
  #prefix
  #startCount = 0

  /** `directory` has the files `hosts` and `resolv.conf`, which all hosts share. */
  constructor(id, network, directory) {
    this.id = id
    this.name = `node-${id}`
    this.folder = join(directory, this.name)
    this.#directory = directory
    this.#prefix = network.launch(id).tracer
    for (const name of ['bin', 'lib']) mkdirSync(join(this.folder, name), { recursive: true })
    const reassign = kafkaCommand('org.apache.kafka.tools.reassign.ReassignPartitionsCommand', [])
    this.#program('millrace', `exec '${process.execPath}' '${this.folder}/release/dist/cli/millrace.js' "$@"`)
    this.#program('kafka-reassign-partitions.sh', `exec '${reassign.join("' '")}' "$@"`)
    // The new version is this clone: no registry is asked.
    this.#program('npm', `ln -sfn '${root}' '${this.folder}/release'`)
    this.install(root)
  }

  install(release) {
    rmSync(join(this.folder, 'release'), { force: true })
    symlinkSync(release, join(this.folder, 'release'))
  }

  get file() {
    return readFileSync(join(this.folder, 'server.properties'), 'utf8')
  }

  set file(text) {
    this.write('server.properties', text)
  }

  write(name, content) {
    writeFileSync(join(this.folder, name), content)
  }

  async loseDisk() {
    await this.node?.kill()
    await this.shell('rm -rf /var/lib/millrace*')
  }

  /** Resolves to what the line printed; rejects if it fails. */
  shell(line, options) {
    return runToEnd(this.#command(line), { secondsMax: SECONDS_MAX, ...options })
  }

  /** Resolves to the line's exit code and output. */
  attempt(line) {
    return run(this.#command(line), { secondsMax: SECONDS_MAX })
  }

  /** Runs lines of the page. A server stays in the background once it serves, and a `kill` waits for its end. */
  async type(...lines) {
    for (const line of lines.flat()) {
      if (SERVERS.test(line)) await this.launch(line).said(/listening on|nodes serve/)
      else await this.shell(line)
      if (line.startsWith('kill ') && (await this.node.ended()) !== 0) throw new Error(this.node.log)
    }
  }

  launch(line = 'millrace start server.properties') {
    const stderrPath = join(this.folder, `start-${++this.#startCount}.log`)
    this.node = new NodeProcess(this.#command(`exec ${line}`), { stderrPath, environment: SETTINGS })
    return this.node
  }

  /** `ip netns exec` gives each command mounts of its own. */
  #command(line) {
    const script = [
      `hostname ${this.name}`,
      ...['hosts', 'resolv.conf'].map((name) => `mount --bind '${join(this.#directory, name)}' /etc/${name}`),
      `mount --bind '${this.folder}/lib' /var/lib`,
      `cd '${this.folder}'`,
      `export HOME="$PWD" TMPDIR="$PWD" PATH="$PWD/bin:$PATH" PID=${this.node?.pid ?? ''}`,
      ...this.profile,
      line,
    ]
    return [...this.#prefix, 'unshare', '--uts', 'bash', '-e', '-o', 'pipefail', '-c', script.join('\n')]
  }

  #program(name, line) {
    writeFileSync(join(this.folder, 'bin', name), `#!/bin/sh\n${line}\n`, { mode: 0o755 })
  }
}
