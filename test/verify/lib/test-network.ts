// A host for each node of a cluster: network namespaces on a bridge, whose links can fail one by one. It needs root.
//
// The bridge has a namespace, too, and the clients run there: `inNetwork` runs this program again inside.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'

const SUBNET = '10.77.0'
/** The clients' host. */
export const HUB_HOST = 254
/** This variable has the name of the network in the program that runs inside. */
const INSIDE = 'MILLRACE_TEST_NETWORK'

/** Returns the reason why no network can be created here, or null. */
export function networksMissing(): string | null {
  if (process.getuid!() !== 0) return 'only root can make network namespaces'
  return existsSync('/usr/sbin/ip') || existsSync('/sbin/ip') ? null : 'iproute2 is not installed'
}

/** Returns the network that this process runs in, or null if that is the machine's. */
export function currentNetwork(): TestNetwork | null {
  const name = process.env[INSIDE]
  return name === undefined ? null : new TestNetwork(name)
}

/**
 * Creates a network of this many hosts, runs a program in it with the flags of this Node.js, and resolves to its exit
 * code.
 */
export async function inNetwork(nodeCount: number, programArguments: readonly string[]): Promise<number> {
  if (!existsSync('/usr/sbin/nft')) execFileSync('apt-get', ['install', '-y', '-q', 'nftables'], { stdio: 'ignore' })
  const name = `millrace-${process.pid}`
  const spaces = [name]
  try {
    run('ip', 'netns', 'add', name)
    inside(name, 'ip', 'link', 'set', 'lo', 'up')
    inside(name, 'ip', 'link', 'add', 'hub', 'type', 'bridge')
    inside(name, 'ip', 'address', 'add', `${SUBNET}.${HUB_HOST}/24`, 'dev', 'hub')
    inside(name, 'ip', 'link', 'set', 'hub', 'up')
    for (let id = 1; id <= nodeCount; id++) {
      const space = `${name}-${id}`
      run('ip', 'netns', 'add', space)
      spaces.push(space)
      inside(name, 'ip', 'link', 'add', `port${id}`, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', space)
      inside(name, 'ip', 'link', 'set', `port${id}`, 'master', 'hub', 'up')
      inside(space, 'ip', 'link', 'set', 'lo', 'up')
      inside(space, 'ip', 'address', 'add', `${SUBNET}.${id}/24`, 'dev', 'eth0')
      inside(space, 'ip', 'link', 'set', 'eth0', 'up')
    }
    const command = ['netns', 'exec', name, process.execPath, ...process.execArgv, ...programArguments]
    const child = spawn('ip', command, { stdio: 'inherit', env: { ...process.env, [INSIDE]: name } })
    // The namespaces are deleted once the program has ended.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => child.kill(signal))
    const [code] = await once(child, 'exit')
    return code ?? 1
  } finally {
    for (const space of spaces) run('ip', 'netns', 'delete', space)
  }
}

export class TestNetwork {
  readonly #name: string

  constructor(name: string) {
    this.#name = name
  }

  readonly hostOf = (id: number) => `${SUBNET}.${id}`

  /** With these options, `startBroker` runs on the host. */
  readonly launch = (id: number) => ({ tracer: this.#commandOn(id) })

  readonly #commandOn = (id: number) => ['ip', 'netns', 'exec', `${this.#name}-${id}`]

  /**
   * Drops the packets that the host receives from the others, sends to them, or both. The bridge's own namespace still
   * reaches it.
   */
  cut(id: number, others: readonly number[], direction: 'received' | 'sent' | 'both'): void {
    const rules: string[] = []
    for (const other of others) {
      const host = this.hostOf(other)
      if (direction !== 'sent') rules.push(`add rule ip faults received ip saddr ${host} drop`)
      if (direction !== 'received') rules.push(`add rule ip faults sent ip daddr ${host} drop`)
    }
    const chains = [
      'add table ip faults',
      'add chain ip faults received { type filter hook input priority 0; }',
      'add chain ip faults sent { type filter hook output priority 0; }',
    ]
    this.#nft(id, [...chains, ...rules])
  }

  /** Resets the host's TCP connections to the others, as a firewall that rejects does. `heal` ends it. */
  reject(id: number, others: readonly number[]): void {
    const addresses = others.map(this.hostOf).join(', ')
    this.#nft(id, [
      'add table ip faults',
      'add chain ip faults sent { type filter hook output priority 0; }',
      `add rule ip faults sent ip daddr { ${addresses} } meta l4proto tcp reject with tcp reset`,
    ])
  }

  /** Lets no packet of the host reach one port of another. Connections that the other opens still work. */
  cutPort(id: number, other: number, port: number, verdict: 'drop' | 'reject'): void {
    this.#nft(id, [
      'add table ip faults',
      'add chain ip faults sent { type filter hook output priority 0; }',
      `add rule ip faults sent ip daddr ${this.hostOf(other)} tcp dport ${port} ${verdict}`,
    ])
  }

  /** Drops that share of the packets that the host receives from the others. `heal` ends it. */
  lose(id: number, others: readonly number[], percent: number): void {
    const addresses = others.map(this.hostOf).join(', ')
    this.#nft(id, [
      'add table ip faults',
      'add chain ip faults received { type filter hook input priority 0; }',
      `add rule ip faults received ip saddr { ${addresses} } numgen random mod 100 < ${percent} drop`,
    ])
  }

  /** Lets the host send only so many bits a second, which queue for up to a second. Null ends that. */
  narrow(id: number, bitsPerSecond: number | null): void {
    const queue = bitsPerSecond === null ? 'pfifo' : `tbf rate ${bitsPerSecond}bit burst 16k latency 1s`
    const [command, ...prefix] = this.#commandOn(id)
    run(command!, ...prefix, ...`tc qdisc replace dev eth0 root ${queue}`.split(' '))
  }

  heal(id: number): void {
    this.#nft(id, ['add table ip faults', 'delete table ip faults'])
  }

  #nft(id: number, lines: readonly string[]): void {
    const [command, ...prefix] = this.#commandOn(id)
    execFileSync(command!, [...prefix, 'nft', '-f', '-'], { input: `${lines.join('\n')}\n` })
  }
}

function inside(space: string, ...command: string[]): void {
  run('ip', 'netns', 'exec', space, ...command)
}

function run(command: string, ...words: string[]): void {
  execFileSync(command, words)
}
