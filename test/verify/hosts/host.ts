// A host of the test network: a terminal with its own host name, /etc/hosts, /etc/millrace and /var/lib.
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { Terminal } from '../../docs/terminal.ts'
import { millraceCommand } from '../../kit/broker-process.ts'
import { kafkaCommand, QUICK_JVM } from '../../kit/kafka.ts'
import { ROOT } from '../lib/verify.ts'

const KAFKA_TOOLS = {
  'kafka-features.sh': 'org.apache.kafka.tools.FeatureCommand',
  'kafka-reassign-partitions.sh': 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  'kafka-storage.sh': 'kafka.tools.StorageTool',
}

/**
 * There is no ssh: the files go to the folder that the last argument's host has as /etc/millrace. `$0` is the hosts'
 * shared folder.
 */
const RSYNC = `to=\${!#}; cp -p --remove-destination $(find "\${@:2:$#-2}" -type f) "$0/\${to%%:*}/config"`

export class Host extends Terminal {
  readonly id: number
  readonly name: string
  readonly #shared: string
  readonly #prefix: readonly string[]

  /**
   * The folder `shared` has the files `hosts` and `resolv.conf`. `prefix` runs a command in the host's network
   * namespace.
   */
  constructor(id: number, shared: string, prefix: readonly string[]) {
    super(join(shared, `node-${id}`))
    this.id = id
    this.name = `node-${id}`
    this.#shared = shared
    this.#prefix = prefix
    for (const folder of ['lib', 'config', 'etc/millrace']) mkdirSync(join(this.directory, folder), { recursive: true })
    // These settings come from the environment, so that the files stay as the pages have them.
    Object.assign(this.environment, { HOME: this.directory, TMPDIR: this.directory, KAFKA_MILLRACE_SHARDS: '3' })
    this.environment.KAFKA_UNCLEAN_LEADER_ELECTION_INTERVAL_MS = '2000'
    const release = join(this.directory, 'release')
    this.install('millrace', millraceCommand([], {}, { release }))
    // An upgrade installs this clone.
    this.install('npm', ['sh', '-c', 'ln -sfn "$0" "$1"', ROOT, release])
    this.install('rsync', ['bash', '-c', RSYNC, shared])
    for (const [name, main] of Object.entries(KAFKA_TOOLS)) this.install(name, kafkaCommand(main, []))
    const jvm = ['-Dorg.apache.logging.log4j.level=INFO', ...QUICK_JVM]
    this.install('kafka-server-start.sh', kafkaCommand('kafka.Kafka', [], { jvm }))
    this.useRelease(ROOT)
  }

  useRelease(folder: string): void {
    rmSync(join(this.directory, 'release'), { force: true })
    symlinkSync(folder, join(this.directory, 'release'))
  }

  get file(): string {
    return this.read('server.properties')
  }

  set file(text: string) {
    this.write('server.properties', text)
  }

  async loseDisk(): Promise<void> {
    await this.node.kill()
    await this.shell('rm -rf /var/lib/millrace*')
  }

  /** `ip netns exec` gives each command its own mounts. */
  protected override command(line: string): string[] {
    const setup = [
      `hostname ${this.name}`,
      // The overlay adds a mount point, which the machine's own /etc must not get.
      `mount -t overlay overlay -o 'lowerdir=${this.directory}/etc:/etc' /etc`,
      `mount --bind '${this.directory}/config' /etc/millrace`,
      ...['hosts', 'resolv.conf'].map((name) => `mount --bind '${join(this.#shared, name)}' /etc/${name}`),
      `mount --bind '${this.directory}/lib' /var/lib`,
    ]
    return [...this.#prefix, 'unshare', '--uts', ...super.command([...setup, line].join('\n'))]
  }
}
