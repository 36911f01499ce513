// Runs one rendered pod as a kubelet does: its variables, mounts, user, command, probes and hook. It never restarts the
// container.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { send } from '../../kit/http.ts'
import { imageVariables } from '../../kit/image.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { run } from '../../kit/run.ts'
import type { Manifest } from './helm.ts'
import { Sandbox } from './sandbox.ts'

export interface PodOptions {
  readonly name: string
  readonly template: Manifest
  readonly labels: Readonly<Record<string, string>>
  readonly directory: string
  /** It runs a command in the pod's network namespace. */
  readonly prefix: readonly string[]
  readonly address: string
  readonly hostAddress: string
  readonly domain: string
  readonly resolvConf: string
  /** Returns the folder of a volume. A claim has only a name. */
  folderOf(volume: Manifest): string
  secretOf(name: string, key: string): string
}

export class Pod {
  readonly options: PodOptions
  readonly process: NodeProcess
  isReady = false
  readonly startedMs = performance.now()
  /** The outcome of the hook that ran before the pod was stopped. */
  preStop: Awaited<ReturnType<typeof run>> | null = null
  readonly #container: Manifest
  readonly #sandbox: Sandbox
  readonly #environment = new Map(Object.entries({ PATH: '/usr/local/bin:/usr/bin:/bin', ...imageVariables() }))
  #isTerminating = false

  constructor(options: PodOptions) {
    const { name, template, directory, address, domain } = options
    this.options = options
    this.#container = template.spec.containers[0]
    this.#sandbox = new Sandbox(directory, options.prefix, name)
    this.#sandbox.write('/etc/hosts', `127.0.0.1 localhost\n${address} ${name}.${domain} ${name}\n`)
    this.#sandbox.write('/etc/resolv.conf', options.resolvConf)
    for (const mount of this.#container.volumeMounts) {
      const volume = template.spec.volumes.find((each: Manifest) => each.name === mount.name) ?? { name: mount.name }
      this.#sandbox.mount(options.folderOf(volume), mount.mountPath, mount.readOnly === true)
    }
    if (this.#container.securityContext.readOnlyRootFilesystem) this.#sandbox.makeRootReadOnly()
    for (const variable of this.#container.env) this.#environment.set(variable.name, this.#valueOf(variable))
    this.#ip('address', 'flush', 'dev', 'eth0')
    this.#ip('address', 'add', `${address}/24`, 'dev', 'eth0')
    const command = this.#command(this.#container.command.map(this.#expand))
    this.process = new NodeProcess(command, { stderrPath: join(directory, 'log') })
    void this.#watch()
  }

  portOf(name: string): number {
    return this.#container.ports.find((port: Manifest) => port.name === name).containerPort
  }

  /** Resolves to whether it has exited with 0 within its grace period. */
  async delete(): Promise<boolean> {
    this.#terminate()
    const graceMs = this.options.template.spec.terminationGracePeriodSeconds * 1000
    const deadline = setTimeout(() => this.process.signal('SIGKILL'), graceMs)
    this.preStop = await run(this.#command(this.#container.lifecycle.preStop.exec.command))
    const exit = await this.process.stop()
    clearTimeout(deadline)
    this.#ip('address', 'flush', 'dev', 'eth0')
    return exit === 0
  }

  /** The pod's machine fails. Its address goes first, so that no peer sees a connection close. */
  vanish(): Promise<void> {
    this.#terminate()
    this.#ip('address', 'flush', 'dev', 'eth0')
    return this.process.kill()
  }

  #terminate(): void {
    this.#isTerminating = true
    this.isReady = false
  }

  #ip(...words: string[]): void {
    const [program, ...prefix] = this.options.prefix
    execFileSync(program!, [...prefix, 'ip', ...words])
  }

  #command(words: readonly string[]): string[] {
    const { runAsUser, runAsGroup, fsGroup } = this.options.template.spec.securityContext
    const user = [`--reuid=${runAsUser}`, `--regid=${runAsGroup}`, `--groups=${fsGroup}`, '--no-new-privs']
    const variables = Array.from(this.#environment, ([name, value]) => `${name}=${value}`)
    return this.#sandbox.command(['setpriv', ...user, 'env', '-i', '-C', '/var/lib/millrace', ...variables, ...words])
  }

  #valueOf({ value, valueFrom }: Manifest): string {
    if (valueFrom === undefined) return this.#expand(value)
    const { name, labels, hostAddress, secretOf } = this.options
    if (valueFrom.secretKeyRef) return secretOf(valueFrom.secretKeyRef.name, valueFrom.secretKeyRef.key)
    const { fieldPath } = valueFrom.fieldRef
    if (fieldPath === 'metadata.name') return name
    if (fieldPath === 'status.hostIP') return hostAddress
    return labels[/^metadata\.labels\['(.+)'\]$/.exec(fieldPath)![1]!] ?? ''
  }

  /** `$(NAME)` is an earlier variable, if there is one, and `$$` is `$`. */
  readonly #expand = (text: string) =>
    text.replace(/\$\$|\$\(([^)]*)\)/g, (all, name) => (all === '$$' ? '$' : (this.#environment.get(name) ?? all)))

  async #watch(): Promise<void> {
    const { startupProbe, livenessProbe, readinessProbe } = this.#container
    const kill = () => this.process.signal('SIGKILL')
    for await (const passes of this.#verdicts(startupProbe)) {
      if (passes) break
      kill()
    }
    const watchLiveness = async () => {
      for await (const passes of this.#verdicts(livenessProbe)) if (!passes) kill()
    }
    void watchLiveness()
    for await (const passes of this.#verdicts(readinessProbe)) this.isReady = passes
  }

  /** Yields each success, and each failure from the threshold on. */
  async *#verdicts(probe: Manifest): AsyncGenerator<boolean> {
    const { httpGet, initialDelaySeconds = 0, periodSeconds, timeoutSeconds, failureThreshold } = probe
    // A kubelet counts the delay from the start of the container.
    await sleep(Math.max(0, this.startedMs + initialDelaySeconds * 1000 - performance.now()))
    // A kubelet verifies no certificate.
    const tls = httpGet.scheme === 'HTTPS' && { ca: '', rejectUnauthorized: false }
    for (let failures = 0; ; await sleep(periodSeconds * 1000)) {
      const request = { host: this.options.address, signal: AbortSignal.timeout(timeoutSeconds * 1000), ...tls }
      const response = await send(this.portOf(httpGet.port), httpGet.path, request).catch(() => null)
      if (this.#isTerminating || !this.process.isRunning) return
      failures = response?.status === 200 ? 0 : failures + 1
      if (failures === 0 || failures >= failureThreshold) yield failures === 0
    }
  }
}
